import type { AnyStateMachine, AnyStateNode } from 'xstate';
import type { ChildAlias, SavedInstance, SavedMachine, SavedTimer } from '../../data/saved-machine.ts';
import type { ChildPath } from '../../messages/addresses.ts';
import type { PastState } from './past-states.ts';

/** An invocation that starts when the actor is loaded. */
export interface PendingInvocation {
  readonly state: AnyStateNode;
  readonly index: number;
  readonly alias: ChildAlias | undefined;
  /** The input of the child that this one replaces. If absent, the invocation's `input` is evaluated. */
  readonly kept?: { readonly input: unknown } | undefined;
}

/**
 * The macrostep that brings one of an actor's machines up to date. The macrostep also takes enabled `always`
 * transitions.
 */
export interface CatchUp {
  readonly path: ChildPath;
  /** The states whose entry actions run, parents first. */
  readonly added: readonly AnyStateNode[];
  readonly invocations: readonly PendingInvocation[];
  /** The states that are complete, but whose `onDone` has not been evaluated. The root state ends the machine. */
  readonly completed: readonly AnyStateNode[];
}

/** An active machine of an actor, as it was stored and as it is now. */
export interface Comparison {
  readonly machine: AnyStateMachine;
  readonly path: ChildPath;
  /** The snapshot before migrations. */
  readonly past: SavedMachine;
  /** The snapshot after migrations. */
  readonly saved: SavedMachine;
  readonly olds: readonly PastState[];
  /** The active states, including `added`. */
  readonly states: readonly AnyStateNode[];
  readonly added: readonly AnyStateNode[];
  readonly isNewVersion: boolean;
}

/** Collects the decisions about an actor and its descendants. */
export class Plan {
  readonly nowMs: number;
  /** Since when the current code has been serving the actor's shard. */
  readonly deployedMs: number;
  readonly changes: string[] = [];
  readonly lostDelays: string[] = [];
  readonly endedDelays: string[] = [];
  readonly catchUps: CatchUp[] = [];
  readonly stored: SavedInstance;
  timers: readonly SavedTimer[];
  lastTimer: number;
  lastChild: number;
  /** Whether a running machine was saved without its entry times and declarations. */
  lacksDeclarations = false;
  hasFunctions = false;

  constructor(stored: SavedInstance, nowMs: number, deployedMs: number = nowMs) {
    this.nowMs = nowMs;
    this.deployedMs = deployedMs;
    this.stored = stored;
    this.timers = stored.timers;
    this.lastTimer = stored.timers.reduce(
      (last, { number }) => Math.max(last, number),
      stored.lastTimer ?? 0,
    );
    this.lastChild = stored.lastChild ?? 0;
  }

  note(path: ChildPath, change: string): void {
    this.changes.push(path.length === 0 ? change : `the child '${path.join('/')}' ${change}`);
  }

  timersOf(path: ChildPath): SavedTimer[] {
    return this.timers.filter(({ source }) => source.length === path.length && startsWith(source, path));
  }

  numberOf(path: ChildPath): number | undefined {
    return this.stored.children?.find(
      ([other]) => other.length === path.length && startsWith(other, path),
    )?.[1];
  }

  replaceTimers(removed: readonly SavedTimer[], added: readonly SavedTimer[]): void {
    this.timers = [...this.timers.filter((timer) => !removed.includes(timer)), ...added];
  }

  /** Cancels the timers of a child and its descendants. */
  cancelTimersWithin(path: ChildPath): void {
    this.timers = this.timers.filter(({ source }) => !startsWith(source, path));
  }
}

function startsWith(path: ChildPath, prefix: ChildPath): boolean {
  return prefix.every((name, index) => path[index] === name);
}
