import { type Address, roleOf } from '../../../../actors/core/address.ts';
import { inert } from '../../../../actors/support/inert.ts';
import { shortened } from '../../../support/text.ts';
import {
  type ActorChange,
  actorChanges,
  type FieldChange,
  localNameOf,
  showActorChange,
  showMessage,
} from '../../../traces/show-contents.ts';
import { describeStateChange } from '../../../traces/show-record.ts';
import type { Contents } from './contents.ts';
import type { Delivery, Step } from './steps.ts';

/** The maximum length of a step's text. */
export const STEP_LENGTH_MAX = 600;
/** The messages and the changed fields of a step each get about this many characters. */
const PART_LENGTH = 240;

/** A step with its contents. */
export interface DescribedStep {
  readonly step: Step;
  /** The messages that the step handles, or what else has triggered it. */
  readonly cause: string;
  /** The changes of state, for example `server: candidate → leader`. */
  readonly states: readonly string[];
  readonly changes: readonly ActorChange[];
  readonly hasEffect: boolean;
  /** What other steps may have in common with this one: types of messages, and kinds of changes. */
  readonly traits: readonly string[];
}

export function describeStep(step: Step, contents: Contents): DescribedStep {
  const before = contents.states.get(step.previous ?? -1);
  const after = contents.states.get(step.index);
  const changes = before === undefined || after === undefined ? [] : actorChanges(before, after);
  const states = netStateChanges(step);
  const traits = [
    ...(step.isRestart ? ['restart'] : []),
    ...step.deliveries.flatMap(({ messages, isStale }) => messages.map((type) => `${type} ${isStale}`)),
    ...states.map(({ actor, text }) => `${roleOf(actor)} ${text}`),
    ...changes.flatMap(({ fields }) => fields?.map(({ kind }) => kind) ?? 'spawn'),
  ];
  return {
    step,
    cause: causeOf(step, contents),
    states: states.map(({ actor, text }) => `${localNameOf(actor)}: ${text}`),
    changes,
    hasEffect: states.length + changes.length > 0,
    traits: [...new Set(traits)].sort(),
  };
}

/**
 * Formats a step as one line. If it has too many changed fields, prefers the short and the rare ones.
 * @param frequencies The number of steps that have each trait.
 */
export function showStep(
  { cause, states, changes }: DescribedStep,
  frequencies: ReadonlyMap<string, number>,
): string {
  const all = changes.flatMap(({ fields = [] }) => fields);
  const costOf = ({ text, kind }: FieldChange): number => text.length * (frequencies.get(kind) ?? 1);
  const byCost = all.toSorted((a, b) => costOf(a) - costOf(b));
  const kept = new Set(byCost.slice(0, countFitting(byCost.map(({ text }) => text))));
  const shown = changes.flatMap((change) => {
    const fields = change.fields?.filter((field) => kept.has(field));
    return fields?.length === 0 ? [] : showActorChange({ ...change, ...(fields && { fields }) });
  });
  const omitted = all.length === kept.size ? [] : [`and ${all.length - kept.size} more`];
  return shortened(inert([cause, ...states, ...shown, ...omitted].join('; ')), STEP_LENGTH_MAX);
}

/** Returns how many of the first strings fit into one part of a line. The first always does. */
function countFitting(parts: readonly string[]): number {
  let length = 0;
  for (const [index, text] of parts.entries()) {
    length += text.length;
    if (index > 0 && length > PART_LENGTH) return index;
  }
  return parts.length;
}

/** Compares the state of each actor before and after the whole step. */
function netStateChanges({ states }: Step): { readonly actor: Address; readonly text: string }[] {
  return [...Map.groupBy(states, ({ actor }) => actor)].flatMap(([actor, changes]) => {
    const { before } = changes[0]!;
    const { after } = changes.at(-1)!;
    if (JSON.stringify(before) === JSON.stringify(after)) return [];
    return { actor, text: describeStateChange({ before, after }) };
  });
}

function causeOf({ node, isRestart, hasTimer, deliveries }: Step, contents: Contents): string {
  if (isRestart) return `${node} recovers`;
  if (deliveries.length === 0) return hasTimer ? `${node}: a timer fires` : `${node} continues`;
  const messages = [...new Set(deliveries.flatMap((delivery) => messagesOf(delivery, contents)))];
  const count = countFitting(messages);
  const omitted = count === messages.length ? '' : ` and ${messages.length - count} more`;
  return messages.slice(0, count).join(', ') + omitted;
}

function messagesOf({ index, from, to, messages, isStale, sentMs }: Delivery, contents: Contents): string[] {
  const age = isStale ? ` (sent at ${sentMs.toFixed(1)} ms)` : '';
  const envelopes = contents.frames.get(index);
  if (envelopes === undefined) return [`${from} → ${to}: ${messages.join(', ')}${age}`];
  return envelopes.map((each) => `${each.from} → ${each.to}: ${showMessage(each.message)}${age}`);
}
