import { types } from 'node:util';
import type { AnyActorRef, AnyStateMachine, InspectedEventEvent, InspectionEvent } from 'xstate';
import { interceptActions, logicOf, parentOf } from '../../../actors/xstate/actors.ts';
import { inspectAsHost } from '../../../actors/xstate/host.ts';
import { isMachine, watchCreations } from '../../../actors/xstate/machines.ts';
import { saysIdle } from '../executor/definitions/logic-kinds.ts';
import { isStopped } from '../executor/instance/children.ts';
import { ATTEMPT_STARTED } from '../logic/retry/attempt-host.ts';
import { ADVANCE, functionOf } from '../logic/steps/definition.ts';
import { FakeUse } from './fake-use.ts';
import { beginTask } from './machine-scope.ts';
import type { Task } from './task.ts';

/** Something that an actor did. */
export interface Deed {
  /** The top-level actor, as `machine/id`. */
  readonly actor: string;
  readonly kind: 'started' | 'resumed' | 'event' | 'state' | 'action' | 'invocation' | 'failed' | 'function';
  /** The name of the event, state, action or invoked logic. */
  readonly name?: string;
  /** The execution of an action or invocation. */
  readonly task?: Task;
  /** The arguments of an action or invocation, which are equal if it runs again. */
  readonly inputs?: unknown;
  /** Whether an action has returned a promise. Set when the action returns. */
  isAsync?: boolean;
  /** Receives the error with which that promise rejects. Without it, the rejection is unhandled. */
  onRejected?: (error: unknown) => void;
  /** The durable function that has begun to run. */
  readonly subject?: AnyActorRef;
  /** Why the actor failed, or lost its child. */
  readonly error?: unknown;
}

/** One execution of a promise, a callback or an observable. */
export interface RunningChild {
  /** The top-level actor, as `machine/id`. */
  readonly actor: string;
  readonly name: string;
  readonly task: Task;
}

/** Returns whether a deed ran code of the user that may have had a side effect. */
export function isEffect({ kind }: { readonly kind: string }): boolean {
  return kind === 'action' || kind === 'invocation';
}

/** Observes what the actors of a test system do, through XState's inspection API. */
export class Activity {
  readonly #fakes = new FakeUse();
  readonly #listener: (deed: Deed) => void;
  /** The promises, callbacks and observables that were started, and the latest execution of each. */
  readonly #children = new Map<AnyActorRef, RunningChild>();
  readonly #states = new Map<string, string>();

  constructor(listener: (deed: Deed) => void) {
    this.#listener = listener;
  }

  /** Observes the top-level actors of a machine. Modifies the machine, so it must be a private copy. */
  observe(name: string, machine: AnyStateMachine): void {
    watchCreations(machine, (root, isRestored) => {
      if (parentOf(root) !== undefined) return;
      const actor = `${name}/${root.id}`;
      this.#states.delete(actor);
      this.#listener({ actor, kind: isRestored ? 'resumed' : 'started' });
      this.#observeActions(actor, root);
      inspectAsHost(root, (event) => this.#note(actor, root, event));
    });
  }

  /** Returns whether any promise, callback or observable is running, and satisfies the predicate. */
  hasRunningChildren(predicate: (child: RunningChild) => boolean = () => true): boolean {
    for (const [child, running] of this.#children) {
      if (!isRunning(child)) this.#children.delete(child);
      else if (predicate(running)) return true;
    }
    return false;
  }

  runningChildren(): RunningChild[] {
    return [...this.#children].filter(([child]) => isRunning(child)).map(([, running]) => running);
  }

  /** Describes the state of an actor and its running children, or returns undefined if it never ran. */
  describe(actor: string): string | undefined {
    if (!this.#states.has(actor)) return undefined;
    const running = this.runningChildren().filter((child) => child.actor === actor);
    const state = `${actor} is in the state ${this.#states.get(actor)}`;
    if (running.length === 0) return state;
    return `${state} and waits for ${running.map(({ name }) => name).join(', ')}`;
  }

  #noteInvocation(actor: string, child: AnyActorRef): void {
    this.#fakes.noteInvocation(child);
    const inputs = [child.id, child.getSnapshot().input];
    const origin = { actor, name: nameOf(child) };
    const running = { ...origin, task: beginTask(origin) };
    this.#children.set(child, running);
    this.#listener({ ...running, kind: 'invocation', inputs });
  }

  /** Wraps the actions of a machine, because the inspection API reports neither their end nor their result. */
  #observeActions(actor: string, subject: AnyActorRef): void {
    interceptActions(subject, (action, execute) => {
      const { type: name, exec } = action;
      if (name.startsWith('xstate.')) return execute(action);
      const observed = (info: typeof action.info, params: typeof action.params): void => {
        const inputs = [info.event, info.context, params];
        const deed: Deed = { actor, kind: 'action', name, task: beginTask({ actor, name }), inputs };
        this.#listener(deed);
        try {
          const result: unknown = (exec as ((...values: unknown[]) => unknown) | undefined)?.(info, params);
          deed.isAsync = types.isPromise(result);
          // This becomes the promise of the task. Like the result, it leaves a rejection unhandled.
          if (types.isPromise(result)) void result.then(undefined, deed.onRejected);
        } finally {
          beginTask();
        }
      };
      execute({ ...action, exec: observed } as typeof action);
    });
  }

  #note(actor: string, root: AnyActorRef, event: InspectionEvent): void {
    const subject = event.actorRef as AnyActorRef;
    if (event.type === '@xstate.actor') {
      if (subject !== root && isMachine(logicOf(subject))) this.#observeActions(actor, subject);
    } else if (event.type === '@xstate.action') {
      if (event.action.type === ATTEMPT_STARTED) this.#noteInvocation(actor, subject);
    } else if (event.type === '@xstate.event') {
      if (event.event.type === 'xstate.init') this.#noteStart(actor, root, subject);
      else this.#noteEvent(actor, root, event);
    } else if (event.type === '@xstate.snapshot' && subject === root && 'value' in event.snapshot) {
      const name = JSON.stringify(event.snapshot.value);
      if (name !== this.#states.get(actor)) this.#listener({ actor, kind: 'state', name });
      this.#states.set(actor, name);
    }
  }

  #noteStart(actor: string, root: AnyActorRef, subject: AnyActorRef): void {
    if (functionOf(logicOf(subject))) {
      this.#listener({ actor, kind: 'function', ...(subject !== root && { name: subject.id }), subject });
    } else if (runsCode(subject) && isRunning(subject)) {
      this.#noteInvocation(actor, subject);
    }
  }

  #noteEvent(actor: string, root: AnyActorRef, { event, actorRef, sourceRef }: InspectedEventEvent): void {
    const { type } = event;
    const source = sourceRef as AnyActorRef | undefined;
    // The event of a child appears twice: when it is sent, and when it is delivered from the mailbox.
    const isDelivery = actorRef === root && (source ?? root) === root;
    if (!isDelivery || type === 'xstate.stop' || type === ADVANCE.type) return;
    // The transition is not part of an invocation that started earlier in the same macrostep.
    beginTask();
    this.#listener({ actor, kind: 'event', name: type });
  }
}

/** Returns whether an actor calls a function of the user when it starts, unlike a machine or a reducer. */
function runsCode(actor: AnyActorRef): boolean {
  const logic = logicOf(actor);
  return !isMachine(logic) && typeof logic?.config === 'function' && !('context' in actor.getSnapshot());
}

function isRunning(child: AnyActorRef): boolean {
  // Retried logic is idle between its attempts.
  return child.getSnapshot().status === 'active' && !isStopped(child) && !saysIdle(child);
}

/** Returns the name by which the user knows an invocation or a step. */
export function nameOf(child: AnyActorRef): string {
  const { src, id } = child;
  const isStep = functionOf(logicOf(parentOf(child)!)) !== undefined;
  return typeof src === 'string' && !src.startsWith('xstate.') && !isStep ? src : id;
}
