import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { namesUsedBy } from '../../../../actors/xstate/machines.ts';

export const KINDS = ['actors', 'actions', 'guards', 'delays'] as const;
export type Kind = (typeof KINDS)[number];

/** Returns the names of the implementations that a machine declares in `setup`, or refers to in its states. */
export function implementationNames(machine: AnyStateMachine): Record<Kind, Set<string>> {
  const { actors, actions, guards, delays } = machine.implementations;
  const names = {
    actors: new Set(Object.keys(actors)),
    actions: new Set(Object.keys(actions)),
    guards: new Set(Object.keys(guards)),
    delays: new Set(Object.keys(delays)),
  };
  const add = (kind: Kind, name: unknown): void => {
    if (typeof name === 'string' && !name.startsWith('xstate.')) names[kind].add(name);
  };
  const addUse = (kind: 'actions' | 'guards', use: unknown): void => {
    const { name, src, delay, operands } = namesUsedBy(use);
    add(kind, name);
    add('actors', src);
    add('delays', delay);
    for (const operand of operands) addUse('guards', operand);
  };
  const visit = (node: AnyStateNode): void => {
    const transitions = [...node.transitions.values(), node.always ?? []].flat();
    const initial = node.type === 'compound' ? node.initial.actions : [];
    const ofTransitions = transitions.flatMap((transition) => transition.actions);
    for (const action of [...node.entry, ...node.exit, ...initial, ...ofTransitions])
      addUse('actions', action);
    for (const { guard } of transitions) addUse('guards', guard);
    for (const { src } of node.invoke) add('actors', src);
    for (const child of Object.values<AnyStateNode>(node.states)) visit(child);
  };
  visit(machine.root);
  for (const action of Object.values(actions)) addUse('actions', action);
  for (const guard of Object.values(guards)) addUse('guards', guard);
  return names;
}
