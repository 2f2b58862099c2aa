/* Edits of generated durable functions, as a deploy would make them. */
import type { Random } from '../../../../actors/core/world.ts';
import { type Leaf, type Node, type Program, pick } from './programs.ts';

/** Returns the replacement for a part of a program, or undefined if the edit does not apply to it. */
type Edit = (part: Program, random: Random) => Program | undefined;

const KINDS = ['step', 'sleep', 'receive', 'send'] as const;

const ofLeaf =
  (edit: (leaf: Leaf, random: Random) => Program | undefined): Edit =>
  (part, random) =>
    'name' in part && part.kind !== 'throw' ? edit(part, random) : undefined;

function insertion(part: Program, random: Random, traits: Partial<Leaf> = {}): Node {
  const leaf: Leaf = { kind: pick(random, [...KINDS, 'step']), name: 'new', type: 'a', size: 1, ...traits };
  const parts = random.next() < 0.6 ? [leaf, part] : [part, leaf];
  return { kind: pick(random, ['sequence', 'sequence', 'sequence', 'all', 'race', 'background']), parts };
}

export const EDITS: Readonly<Record<string, Edit>> = {
  insertion: (part, random) => insertion(part, random),
  removal: () => ({ kind: 'sequence', parts: [] }),
  rename: ofLeaf((leaf) => ({ ...leaf, name: 'renamed' })),
  id: ofLeaf((leaf) => ({ ...leaf, id: 'item' })),
  kind: ofLeaf((leaf, random) => ({
    ...leaf,
    kind: pick(
      random,
      KINDS.filter((kind) => kind !== leaf.kind),
    ),
  })),
  condition: (part) => (part.kind === 'branch' || part.kind === 'loop' ? { ...part, offset: 1 } : undefined),
  shape: ofLeaf((leaf) => (leaf.kind === 'step' ? { ...leaf, readsReceipt: true } : undefined)),
};

export const addedStep: Edit = (part, random) => insertion(part, random, { added: true });

/** Gives each leaf its own name, because steps of one name without ids cannot be distinguished. */
export function withDistinctNames(program: Program): Program {
  let count = 0;
  const rename = (part: Program): Program => {
    if (!('name' in part)) return { ...part, parts: part.parts.map(rename) };
    const name = `n${++count}`;
    return { ...part, name, effect: `${part.kind} ${name}` };
  };
  return rename(program);
}

/** Applies an edit to one random part. Returns undefined if it applies to none. */
export function edited(
  program: Program,
  edit: Edit,
  random: Random,
  isPatched: boolean,
): Program | undefined {
  const partsOf = (part: Program): Program[] =>
    'name' in part ? [] : part.parts.flatMap((inner) => [inner, ...partsOf(inner)]);
  const choices = partsOf(program).flatMap((part) => {
    const replacement = edit(part, random);
    return replacement === undefined ? [] : [{ part, replacement }];
  });
  if (choices.length === 0) return undefined;
  const { part, replacement } = pick(random, choices);
  const replace = (other: Program): Program => {
    if (other === part) return isPatched ? { kind: 'patched', parts: [part, replacement] } : replacement;
    return 'name' in other ? other : { ...other, parts: other.parts.map(replace) };
  };
  return replace(program);
}
