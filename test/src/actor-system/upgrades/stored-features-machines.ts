import { fromSteps, type Steps } from '../../../../machines/actor-system/index.ts';

// The executors may load their own instance of this module.
const shared = globalThis as { storedFeatures?: { edits: { hasAudit: boolean }; effects: string[] } };
shared.storedFeatures ??= { edits: { hasAudit: false }, effects: [] };

/** Changing `edits` stands for a deploy. */
export const { edits, effects } = shared.storedFeatures;

export const patching = fromSteps(async ({ patched, receive, step }: Steps) => {
  await receive('begin', { type: 'begin' });
  if (patched('audit')) await step('audit', () => void effects.push('audit'));
  await receive('end', { type: 'end' });
});

export const adding = fromSteps(async ({ receive, step }: Steps) => {
  if (edits.hasAudit) await step('audit', () => void effects.push('audit'), { added: true });
  await receive('end', { type: 'end' });
});
