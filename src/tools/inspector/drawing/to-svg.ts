import type { Chart } from '../../../../actors/core/inspection/chart.ts';
import { draw, type MakeElement } from './draw.ts';
import { bestFit, layoutsOf } from './layout.ts';
import { localEngine } from './local-engine.ts';
import { type Detail, type Measure, printable } from './text.ts';

const MARGIN = 14;
/** The target area of the layout, which is square because a web page limits width more than height. */
const AREA = { width: 1000, height: 1000 };

/** Character widths of Arial and metric-compatible fonts, in thousandths of the font size. */
const CHARACTERS: readonly (readonly [width: number, characters: string])[] = [
  [222, 'ijl'],
  [278, " !,./:;I[\\]ft'"],
  [390, '()-"`r{}|*'],
  [500, 'Jckvxyz^'],
  [584, '+<=>~0123456789?_#$L'],
  [556, 'abdeghnopqsu'],
  [667, 'ABEFKPSTVXYZ&'],
  [722, 'CDHNRUw'],
  [778, 'GOQ'],
  [944, 'MWm%'],
];
const WIDTHS = new Map(CHARACTERS.flatMap(([width, all]) => [...all].map((one) => [one, width] as const)));
const FONTS = { text: { size: 11.5, weight: 1 }, title: { size: 13, weight: 1.08 } };

/** Estimates generously: an emoji is wider than the font size, and other characters are at most as wide. */
function otherWidth(character: string): number {
  return /\p{Extended_Pictographic}/u.test(character) ? 1300 : 1000;
}

const measure: Measure = (text, style) => {
  const { size, weight } = FONTS[style];
  return (
    ([...text].reduce((sum, character) => sum + (WIDTHS.get(character) ?? otherWidth(character)), 0) *
      size *
      weight) /
    1000
  );
};

const STYLE = `<style>
text{font:11.5px Arial,Helvetica,Liberation Sans,Arimo,sans-serif;fill:#1a2130}
.title{font-size:13px;font-weight:600}.plain{fill:#667085}.guard{fill:#0d6e66}.action{fill:#6a54a3}
.ground,.label rect{fill:#f8f9fb}.box{fill:#fff;stroke:#c6cdd9}.compound>.box{fill:#0f172a09}
.inner,.rule{fill:none;stroke:#c6cdd9}.origin rect{fill:none;stroke:#c6cdd9;stroke-dasharray:4 4}
.wire{fill:none;stroke:#8089a0;stroke-width:1.2}.head{fill:#8089a0}
@media(prefers-color-scheme:dark){text{fill:#e7eaf0}.plain{fill:#929cb0}.guard{fill:#5eead4}.action{fill:#b9a8ea}
.ground,.label rect{fill:#12161c}.box{fill:#1c212a;stroke:#3a4252}.compound>.box{fill:#ffffff08}
.inner,.rule,.origin rect{stroke:#3a4252}.wire{stroke:#78839a}.head{fill:#78839a}}
</style>`;

interface Markup {
  readonly markup: string;
}

const element: MakeElement<Markup> = (name, attributes, ...children) => {
  const given = Object.entries(attributes).map(([key, value]) =>
    value === undefined || key.startsWith('data-') ? '' : ` ${key}="${escaped(roundNumbers(String(value)))}"`,
  );
  const content = children.map((child) => (typeof child === 'string' ? escaped(child) : child.markup));
  return { markup: `<${name}${given.join('')}>${content.join('')}</${name}>` };
};

function escaped(text: string): string {
  // A description can have several lines.
  return text.replace(/[^\t\r\n]+/g, printable).replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

/** Rounds numbers to a tenth of a pixel, since finer precision is not visible. */
function roundNumbers(value: string): string {
  return value.replace(/\d+\.\d\d+/g, (number) => String(Math.round(Number(number) * 10) / 10));
}

/** Renders a chart as an SVG image that supports light and dark themes. */
export async function toSvg(chart: Chart, detail: Detail): Promise<string> {
  const layouts = await layoutsOf(chart, { engine: localEngine, measure, detail, tokens: 0 });
  const drawing = bestFit(layouts, AREA);
  const { shapes, labels } = draw(drawing, element);
  const [width, height] = [drawing.width, drawing.height].map((side) => Math.ceil(side) + 2 * MARGIN);
  const content = [
    { markup: STYLE },
    element('rect', { class: 'ground', x: -MARGIN, y: -MARGIN, width, height, rx: 8 }),
    ...shapes,
    ...labels,
  ];
  const viewBox = `${-MARGIN} ${-MARGIN} ${width} ${height}`;
  const label = `Statechart of ${chart.id}`;
  const attributes = { viewBox, width, height, role: 'img', 'aria-label': label, 'xml:space': 'preserve' };
  return `${element('svg', { xmlns: 'http://www.w3.org/2000/svg', ...attributes }, ...content).markup}\n`;
}
