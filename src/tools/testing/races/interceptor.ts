import type { AnyActorRef } from 'xstate';
import type { WorkerContext } from '../../../../actors/core/worker.ts';
import type { Alarm, Cancel } from '../../../../actors/core/world.ts';
import { logicOf, parentOf } from '../../../../actors/xstate/actors.ts';
import { inspectAsHost } from '../../../../actors/xstate/host.ts';
import { watchCreations } from '../../../../actors/xstate/machines.ts';
import { RESPONSE, type Response, requesterOf } from '../../../../machines/actor-system/api/responses.ts';
import { functionOf } from '../../../../machines/actor-system/api/steps/definition.ts';
import type { UserData } from '../../../../machines/actor-system/data/user-data.ts';
import { Executor } from '../../../../machines/actor-system/executor/executor.ts';
import {
  type ActorKey,
  callerAt,
  isKeyPath,
  keyOf,
} from '../../../../machines/actor-system/messages/addresses.ts';
import { isEnd, isEvent, type Operation } from '../../../../machines/actor-system/messages/operations.ts';
import { eventOf } from '../../../../machines/actor-system/shard/delivery/call-keys.ts';
import type { Transit } from '../../../../machines/actor-system/shard/settings.ts';
import { BaseActorSystem } from '../../../actor-system/system/base-actor-system.ts';
import type { Caller } from '../driven.ts';
import { describeMs } from '../repeated-test.ts';
import type { Interference } from '../test-world.ts';
import { HeldCalls } from './held-calls.ts';
import { holdPromise } from './held-promises.ts';
import type { ObservedActors } from './observed-actors.ts';
import type { Input, Scheduler } from './scheduler.ts';

const SILENT: ReadonlySet<Operation['kind']> = new Set(['subscribe', 'unsubscribe', 'watch', 'unwatch']);

const RESPONSES: Partial<Record<Response['kind'], string>> = {
  reply: 'the reply',
  replyWithError: 'an error',
  done: 'the output',
};

/** Passes the calls, messages, promises and timers of a test system to a scheduler. */
export class Interceptor implements Interference, Transit {
  readonly holder: Scheduler;
  readonly transit: Transit = this;
  readonly #actors: ObservedActors;
  readonly #calls: HeldCalls;
  /** By receiver, the actor that has sent to it during a step. Undefined if that is unknown or ambiguous. */
  readonly #senders = new Map<string, { readonly step: number; readonly actor: string | undefined }>();
  readonly #released = new WeakSet<Operation>();
  #route!: (operation: Operation) => void;
  #data!: UserData;

  constructor(scheduler: Scheduler, actors: ObservedActors) {
    this.holder = scheduler;
    this.#actors = actors;
    this.#calls = new HeldCalls(scheduler, (...call) => this.#holdOperation('call', ...call));
  }

  connect(route: (operation: Operation) => void): void {
    this.#route = route;
  }

  holds(operation: Operation): boolean {
    const isForCaller = isEvent(operation) && (callerAt(operation.path) || isKeyPath(operation.path));
    if (isForCaller || this.#released.has(operation)) return false;
    return this.#holdOperation('message', operation, this.#senderOf(operation), () => {
      this.#released.add(operation);
      this.#route(operation);
    });
  }

  noteRemoved(key: ActorKey): void {
    this.#actors.remove(key.join('/'));
  }

  callerOf(system: object, client: number, plain: Caller): Caller {
    const { connections } = BaseActorSystem.actorsOf(system as never).client;
    if (client === 0) for (const { session } of connections) this.#calls.intercept(session);
    return this.#calls.callerOf(client, plain);
  }

  readonly createExecutor: Interference['createExecutor'] = (context, code, settings, hasResources) => {
    const roots = new Map<number, { readonly actor: string; readonly root: AnyActorRef }>();
    /** The activation whose code is running synchronously. */
    let running = -1;
    const runAs: WorkerContext['runAs'] = (owner, step, run) => {
      const outer = running;
      running = owner;
      try {
        return context.runAs(owner, step, run);
      } finally {
        running = outer;
      }
    };
    for (const [name, machine] of code.machines)
      watchCreations(machine, (root) => {
        if (parentOf(root) !== undefined) return;
        const actor = `${name}/${root.id}`;
        roots.set(running, { actor, root });
        this.#actors.observe(name, root);
        inspectAsHost(root, (event) => holdPromise(this.holder, actor, event));
      });
    this.#actors.noteMachines(code.machines);
    const alarm: Alarm = (dueMs, run) => {
      const { actor, root } = roots.get(running) ?? {};
      // A function continues after a `send` or a `reply` with a timer that is due immediately.
      const isInternal = dueMs === 0 || (dueMs <= context.timeMs() && root && functionOf(logicOf(root)));
      return actor === undefined || isInternal
        ? context.alarm(dueMs, run)
        : this.#holdTimer(context.alarm, actor, dueMs, run);
    };
    const executor = new Executor({ ...context, runAs, alarm }, code, settings);
    const { report, sent, stop } = executor;
    this.#data = executor.data;
    executor.report = (result) => {
      const root = 'activation' in result ? roots.get(result.activation)?.root : undefined;
      this.#actors.noteReport(result, root, executor.data);
      report.call(executor, result);
    };
    executor.sent = (to, event, path) => {
      this.#noteSender(to.join('/'), roots.get(running)?.actor);
      sent.call(executor, to, event, path);
    };
    executor.stop = () => {
      this.holder.noteRestart();
      // The promises may need what `provide` has opened, which is closed next.
      if (hasResources) this.holder.releaseEffects();
      stop.call(executor);
    };
    return executor;
  };

  #holdOperation(
    kind: Input['kind'],
    operation: Operation,
    from: string | undefined,
    release: () => void,
  ): boolean {
    const actor = keyOf(operation).join('/');
    const isSilent = from === undefined || SILENT.has(operation.kind);
    const maxMs = this.holder.delayMsMax;
    return this.holder.hold({ kind, actor, from, ...this.#contentOf(operation), maxMs, isSilent, release });
  }

  #contentOf(operation: Operation): Pick<Input, 'label' | 'data'> {
    const carrier = operation.kind === 'keyed' ? eventOf(operation) : operation;
    if (carrier.kind === 'start') return { label: '(start)', data: this.#data.unpack(carrier.data, true) };
    if (!isEvent(carrier)) return { label: `(${operation.kind})` };
    const { type, ...data } = this.#data.eventOf(carrier, true) ?? {};
    if (type !== RESPONSE) return { label: String(type), data };
    const { kind, value } = data as Response;
    return { label: RESPONSES[kind] ?? `the rejection '${kind}'`, data: value };
  }

  #noteSender(receiver: string, actor: string | undefined): void {
    const step = this.holder.steps.length;
    const other = this.#senders.get(receiver);
    this.#senders.set(receiver, {
      step,
      actor: other?.step === step && other.actor !== actor ? undefined : actor,
    });
  }

  #senderOf(operation: Operation): string | undefined {
    if (isEnd(operation)) return operation.watched.join('/');
    const waiter = 'watcher' in operation ? operation.watcher : requesterOf(operation);
    if (waiter !== undefined) return keyOf(waiter).join('/');
    const sender = this.#senders.get(keyOf(operation).join('/'));
    return sender?.step === this.holder.steps.length ? sender.actor : undefined;
  }

  /** A timer is never late, but it competes with the other inputs that are due at the same instant. */
  #holdTimer(alarm: Alarm, actor: string, dueMs: number, run: () => void): Cancel {
    const data = describeMs(Math.max(0, dueMs - this.holder.world.now()));
    let isCancelled = false;
    const release = (): void => void (isCancelled || run());
    const cancel = alarm(dueMs, () =>
      this.holder.hold({ kind: 'timer', actor, from: actor, label: 'a delay', data, maxMs: 0, release }),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }
}
