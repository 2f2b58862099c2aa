import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type LaunchOptions, type Page } from 'playwright-core';
import { needs } from '../../../requirements.ts';
import { WAIT_MS_MAX } from '../../../timeouts.ts';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];

/** Returns the path of the system's Chromium, or undefined if it is not installed. */
function findChromium(): string | undefined {
  const paths = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => NAMES.map((name) => join(folder, name)));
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
export async function startBrowser(context: Mocha.Context, options: LaunchOptions = {}): Promise<Browser> {
  const executablePath = findChromium();
  needs(context, 'Chromium', executablePath !== undefined);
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
