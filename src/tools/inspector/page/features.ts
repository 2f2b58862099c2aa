import { signal } from '@preact/signals';
import type { Features } from '../messages.ts';

export const features = signal<Features>({ hasConsole: false, isReadOnly: false });

export async function loadFeatures(): Promise<void> {
  features.value = (await (await fetch('features')).json()) as Features;
}
