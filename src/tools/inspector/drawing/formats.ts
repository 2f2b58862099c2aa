import type { Chart } from '../../../../actors/core/inspection/chart.ts';
import type { Detail } from './text.ts';
import { toDot } from './to-dot.ts';
import { toMermaid } from './to-mermaid.ts';
import { toSvg } from './to-svg.ts';

/** The output formats of `synod chart`. To add a format, add its name and render function here. */
export const CHART_FORMATS = { svg: toSvg, mermaid: toMermaid, dot: toDot } as const satisfies Readonly<
  Record<string, (chart: Chart, detail: Detail) => string | Promise<string>>
>;
