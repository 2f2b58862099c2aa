import type { OutputKind } from '../../support/output-file.ts';
import type { RateRow } from './rates.ts';

type PlottedRow = Omit<RateRow, 'operation'> & { readonly operation: string };

const [WIDTH, HEIGHT] = [860, 520];
const MARGIN = { left: 70, right: 230, top: 24, bottom: 56 };
/** The Okabe-Ito palette, which is safe for colour-blind readers. */
const COLOURS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#e69f00', '#56b4e9', '#000000'];
/** The series use each colour with circles first, and then with the polygons that have these corners. */
const POLYGONS = ['-4,-4 4,-4 4,4 -4,4', '0,-6 5,4 -5,4', '0,-6 5,0 0,6 -5,0', '0,6 5,-4 -5,-4'];
const LEGEND_LINE_MAX = 20;

/** A logarithmic axis from one power of ten to another. */
interface Axis {
  readonly ticks: readonly number[];
  scale(value: number): number;
}

export const PLOT_FILE: OutputKind = {
  name: 'a plot of synod bench',
  signature: `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" font-family="sans-serif" font-size="13">`,
};

/**
 * Plots latency against throughput as SVG, with a line for each system, operation and value size, and a point for each
 * concurrency level. Solid lines are p50 and dashed lines are p99.
 */
export function drawPlot(rows: readonly PlottedRow[]): string {
  const x = axis(
    rows.map(({ perSecond }) => perSecond),
    [MARGIN.left, WIDTH - MARGIN.right],
  );
  const y = axis(
    rows.flatMap(({ p50Ms, p99Ms }) => [p50Ms, p99Ms]),
    [HEIGHT - MARGIN.bottom, MARGIN.top],
  );
  const [bottom, right] = [HEIGHT - MARGIN.bottom, WIDTH - MARGIN.right];
  const series = new Map<string, PlottedRow[]>();
  const sizes = new Set(rows.flatMap(({ valueBytes }) => valueBytes ?? []));
  for (const row of rows) {
    const kind = row.coordinator === 'replicated' ? 'replicated ' : '';
    const size = sizes.size > 1 && row.valueBytes !== undefined ? ` ${sizeName(row.valueBytes)}` : '';
    const name = `${row.protocol} ${kind}${row.operation}${size}`;
    series.set(name, [...(series.get(name) ?? []), row]);
  }
  const legendLine = Math.min(LEGEND_LINE_MAX, (HEIGHT - 2 * MARGIN.top) / series.size);
  return [
    PLOT_FILE.signature,
    `<rect width="${WIDTH}" height="${HEIGHT}" fill="#fff"/>`,
    ...x.ticks.flatMap((rate) => [
      line([x.scale(rate), bottom], [x.scale(rate), MARGIN.top]),
      text([x.scale(rate), bottom + 20], rate.toLocaleString('en-US'), 'middle'),
    ]),
    ...y.ticks.flatMap((ms) => [
      line([MARGIN.left, y.scale(ms)], [right, y.scale(ms)]),
      text([MARGIN.left - 8, y.scale(ms) + 4], String(ms), 'end'),
    ]),
    text([(MARGIN.left + right) / 2, HEIGHT - 12], 'operations per second', 'middle'),
    text([MARGIN.left - 8, MARGIN.top - 8], 'ms', 'end'),
    ...[...series].flatMap(([name, points], index) => {
      const colour = COLOURS[index % COLOURS.length]!;
      const legendY = MARGIN.top + 10 + index * legendLine;
      const p50 = points.map(({ perSecond, p50Ms }): Point => [x.scale(perSecond), y.scale(p50Ms)]);
      const p99 = points.map(({ perSecond, p99Ms }): Point => [x.scale(perSecond), y.scale(p99Ms)]);
      return [
        path(p50, colour),
        path(p99, colour, ' stroke-dasharray="5 4"'),
        ...points.map(({ inFlight }, at) => marker(p50[at]!, index, `${name}, ${inFlight} in flight`)),
        marker([right + 20, legendY - 4], index, name),
        text([right + 30, legendY], name, 'start'),
      ];
    }),
    text([right + 14, MARGIN.top + 16 + series.size * legendLine], 'solid: p50, dashed: p99', 'start'),
    '</svg>\n',
  ].join('\n');
}

type Point = readonly [x: number, y: number];

function axis(values: readonly number[], [from, to]: readonly [number, number]): Axis {
  const known = values.filter((value) => value > 0);
  const low = Math.floor(Math.log10(Math.min(...known)));
  const high = Math.max(low + 1, Math.ceil(Math.log10(Math.max(...known))));
  return {
    ticks: Array.from({ length: high - low + 1 }, (_, step) => Number((10 ** (low + step)).toPrecision(1))),
    scale: (value) => round(from + ((Math.log10(value) - low) / (high - low)) * (to - from)),
  };
}

function line([x1, y1]: Point, [x2, y2]: Point): string {
  return `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}" stroke="#ddd"/>`;
}

function text([x, y]: Point, words: string, anchor: 'start' | 'middle' | 'end'): string {
  return `<text x="${round(x)}" y="${round(y)}" text-anchor="${anchor}">${words}</text>`;
}

function path(points: readonly Point[], colour: string, dashes = ''): string {
  return `<polyline points="${points.join(' ')}" fill="none" stroke="${colour}" stroke-width="2"${dashes}/>`;
}

function sizeName(bytes: number): string {
  return bytes % 1000 === 0 ? `${bytes / 1000} kB` : `${bytes} B`;
}

function marker([x, y]: Point, series: number, title: string): string {
  const colour = COLOURS[series % COLOURS.length]!;
  const corners = POLYGONS[Math.floor(series / COLOURS.length) - 1];
  if (corners !== undefined)
    return `<polygon points="${corners}" transform="translate(${x} ${y})" fill="${colour}"><title>${title}</title></polygon>`;
  return `<circle cx="${x}" cy="${y}" r="4" fill="${colour}"><title>${title}</title></circle>`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}
