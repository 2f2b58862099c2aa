import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Browser, LaunchOptions, Locator, Page } from '../../../../fixtures/browser/index.ts';
import { installFixture } from '../../../fixture-packages.ts';
import { needs } from '../../../requirements.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];
/** The same engine without windows, whose toolbars cost more than most of the tested pages. */
const SHELL = 'chromium-headless-shell';

interface BrowserOptions extends LaunchOptions {
  /** Whether the test depends on tabs that hide each other, or on the back-forward cache. */
  readonly needsTabs?: boolean;
}

/** Returns the path of the system's Chromium, or undefined if it is not installed. */
function findChromium(names: readonly string[]): string | undefined {
  const paths = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => names.map((name) => join(folder, name)));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Starts the system's Chromium, restricted to loopback. See {@link needs} if it is not installed. */
export async function startBrowser(
  context: Mocha.Context,
  { needsTabs, ...options }: BrowserOptions = {},
): Promise<Browser> {
  const executablePath = findChromium(needsTabs ? NAMES : [SHELL, ...NAMES]);
  needs(context, 'Chromium', executablePath !== undefined);
  installFixture('browser');
  const { chromium } = await import('../../../../fixtures/browser/index.ts');
  return chromium.launch({
    ...options,
    executablePath,
    args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', ...(options.args ?? [])],
  });
}

export interface OpenedPage {
  readonly page: Page;
  /** The page's errors and external requests. Tests expect this to be empty. */
  readonly faults: readonly string[];
}

export async function openPage(
  browser: Browser,
  url: string,
  colorScheme: 'light' | 'dark' = 'light',
): Promise<OpenedPage> {
  const viewport = { width: 1280, height: 720 };
  // Reduced motion disables animations, so elements reach their final positions immediately.
  const page = await browser.newPage({ viewport, colorScheme, reducedMotion: 'reduce' });
  page.setDefaultTimeout(WAIT_MS_MAX);
  const faults: string[] = [];
  page.on('request', (request) => {
    if (!request.url().startsWith(url)) faults.push(request.url());
  });
  page.on('pageerror', (error) => faults.push(String(error)));
  page.on('console', (message) => {
    if (message.type() === 'error') faults.push(message.text());
  });
  await page.goto(url);
  await page.locator('h1').waitFor();
  return { page, faults };
}

export function shows(scope: Page | Locator, text: string | RegExp): Promise<void> {
  return scope.getByText(text).first().waitFor();
}

export function button(scope: Page | Locator, name: string | RegExp): Locator {
  return scope.getByRole('button', { name, exact: true });
}

export function region(page: Page, name: string): Locator {
  return page.getByRole('region', { name, exact: true });
}

export const VIEWPORTS = [
  { width: 1280, height: 720 },
  { width: 1920, height: 1080 },
];

/**
 * A browser script that lists the words that break across lines, and the elements that overflow. A word may break
 * only if it is data that is wider than its box. Only aligned text and the lists in the header may scroll sideways, and
 * only text with a tooltip may be clipped.
 */
export const FLAWS = `(() => {
  const flaws = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (texts.nextNode()) {
    const { data, parentElement } = texts.currentNode;
    if (parentElement.closest('.stack')) continue;
    const isTable = data.includes('│') || data.includes('├');
    for (const { 0: word, index } of data.matchAll(isTable ? /.+/g : /[\\p{L}\\d]{2,24}/gu)) {
      range.setStart(texts.currentNode, index);
      range.setEnd(texts.currentNode, index + word.length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => Math.round(top / 4)));
      if (lines.size > 1) flaws.push('broken: ' + word + ' in ' + parentElement.outerHTML.slice(0, 60));
    }
  }
  for (const element of document.querySelectorAll('html, body, body *:not(svg *, .aligned, .node *, .machines, .clipped[title], .entry > b, .track > span)')) {
    if (element.clientWidth > 0 && element.scrollWidth > element.clientWidth + 1)
      flaws.push('overflows: ' + element.outerHTML.slice(0, 80));
  }
  if (document.documentElement.scrollHeight > innerHeight) flaws.push('the page scrolls');
  return flaws;
})()`;
