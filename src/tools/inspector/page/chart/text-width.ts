import type { Measure } from '../../drawing/text.ts';

const canvas = document.createElement('canvas').getContext('2d')!;
const widths = new Map<string, number>();
let fonts: Readonly<Record<'title' | 'text', string>> | undefined;

/** Measures text in the fonts of the page. */
export const measure: Measure = (text, style) => {
  if (fonts === undefined) {
    const family = getComputedStyle(document.documentElement).getPropertyValue('--font');
    fonts = { title: `600 13px ${family}`, text: `11.5px ${family}` };
  }
  const key = `${style} ${text}`;
  let width = widths.get(key);
  if (width === undefined) {
    canvas.font = fonts[style];
    width = canvas.measureText(text).width;
    widths.set(key, width);
  }
  return width;
};
