import { signal } from '@preact/signals';
import type { Features } from '../messages.ts';

const TIMEOUT_MS = 30_000;

export const features = signal<Features>({ hasConsole: false, isReadOnly: false });

/** The script's URL is the base, because that of the page may lack its last slash. */
export function serverUrl(path: string): URL {
  return new URL(path, import.meta.url);
}

export async function loadFeatures(): Promise<void> {
  const response = await fetch(serverUrl('features'), {
    redirect: 'manual',
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  if (!response.ok) throw new Error(response.statusText);
  const loaded = (await response.json()) as Features;
  // A new object would render the whole page again.
  if (JSON.stringify(loaded) !== JSON.stringify(features.peek())) features.value = loaded;
}
