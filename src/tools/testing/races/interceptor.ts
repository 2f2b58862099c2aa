import type { AnyActorRef, InspectionEvent } from 'xstate';
import type { WorkerContext } from '../../../../actors/core/worker.ts';
import type { Alarm } from '../../../../actors/core/world.ts';
import { logicOf, parentOf, replaceLogic } from '../../../../actors/xstate/actors.ts';
import { inspectAsHost } from '../../../../actors/xstate/host.ts';
import { fromPromise } from '../../../../actors/xstate/library.ts';
import { watchCreations } from '../../../../actors/xstate/machines.ts';
import { gates } from '../../../../machines/actor-system/api/gated-machine.ts';
import { RESPONSE, type Response, requesterOf } from '../../../../machines/actor-system/api/responses.ts';
import {
  ATTEMPT_STARTED,
  type PromiseCreator,
} from '../../../../machines/actor-system/api/retry/attempt-host.ts';
import { functionOf } from '../../../../machines/actor-system/api/steps/definition.ts';
import type { UserData } from '../../../../machines/actor-system/data/user-data.ts';
import { isPromise } from '../../../../machines/actor-system/executor/definitions/logic-kinds.ts';
import { Executor } from '../../../../machines/actor-system/executor/executor.ts';
import { callerAt, isKeyPath, keyOf } from '../../../../machines/actor-system/messages/addresses.ts';
import { isEnd, isEvent, type Operation } from '../../../../machines/actor-system/messages/operations.ts';
import { eventOf } from '../../../../machines/actor-system/shard/delivery/call-keys.ts';
import type { Transit } from '../../../../machines/actor-system/shard/settings.ts';
import { CALL_MS } from '../../../actor-system/client/call-limits.ts';
import type { ShardSession, Submission } from '../../../actor-system/client/shard-session.ts';
import { ActorReference } from '../../../actor-system/references/actor-reference.ts';
import { BaseActorSystem } from '../../../actor-system/system/base-actor-system.ts';
import { nameOf } from '../activity.ts';
import type { Caller } from '../driven.ts';
import { beginTask } from '../machine-scope.ts';
import { describeMs } from '../repeated-test.ts';
import type { Interference, TestWorld } from '../test-world.ts';
import type { ObservedActors } from './observed-actors.ts';
import type { Input, Scheduler } from './scheduler.ts';

export const TEST = 'the test';

/** The methods that may wait for a chain of delayed inputs, with the position of their options. */
const WAITS: Readonly<Record<string, number>> = { waitFor: 1, request: 1, output: 0 };
/** Their default timeout allows for this many delays, so that the delays alone do not fail a test. */
const DELAYS_PER_WAIT = 100;

const SILENT: ReadonlySet<Operation['kind']> = new Set(['subscribe', 'unsubscribe', 'watch', 'unwatch']);

const RESPONSES: Partial<Record<Response['kind'], string>> = {
  reply: 'the reply',
  replyWithError: 'an error',
  done: 'the output',
};

interface InterceptorOptions {
  readonly scheduler: Scheduler;
  readonly actors: ObservedActors;
  readonly world: () => TestWorld;
  readonly delayMsMax: number;
}

/** Passes the calls, messages, promises and timers of a test system to a scheduler. */
export class Interceptor implements Interference, Transit {
  readonly holder: Scheduler;
  readonly transit: Transit = this;
  readonly #options: InterceptorOptions;
  /** By receiver, the actor that has sent to it during a step. Undefined if that is unknown or ambiguous. */
  readonly #senders = new Map<string, { readonly step: number; readonly actor: string | undefined }>();
  readonly #released = new WeakSet<Operation>();
  #route!: (operation: Operation) => void;
  #data!: UserData;
  /** The caller whose method is running synchronously. */
  #caller = TEST;

  constructor(options: InterceptorOptions) {
    this.#options = options;
    this.holder = options.scheduler;
  }

  connect(route: (operation: Operation) => void): void {
    this.#route = route;
  }

  holds(operation: Operation): boolean {
    const isForCaller = isEvent(operation) && (callerAt(operation.path) || isKeyPath(operation.path));
    if (isForCaller || this.#released.has(operation)) return false;
    const from = this.#senderOf(operation);
    return this.#holdOperation(operation, 'message', from, () => {
      this.#released.add(operation);
      this.#route(operation);
    });
  }

  callerOf(system: object, client: number, plain: Caller): Caller {
    const from = client === 0 ? TEST : `client ${client}`;
    if (client === 0) {
      const { connections } = BaseActorSystem.actorsOf(system as never).client;
      for (const { session } of connections) this.#holdCalls(session);
    }
    return {
      invoke: (target, name, method, values) => {
        this.#caller = from;
        try {
          return plain.invoke(target, name, method, this.#withTimeout(values, target, name));
        } finally {
          this.#caller = TEST;
        }
      },
      drive: (promise, target, label) => {
        const actor = target instanceof ActorReference ? `${target.machine}/${target.id}` : '';
        const hold = (data: unknown) =>
          new Promise<void>((release) => {
            if (!this.holder.hold({ kind: 'return', actor, from, label, data, maxMs: 0, release })) release();
          });
        // Of the results, only a reply tells more than the other steps do.
        const returned = promise
          .then((result) => hold(label === 'request' ? result : undefined), hold)
          .then(() => promise);
        return plain.drive(returned, target, label);
      },
    };
  }

  readonly createExecutor: Interference['createExecutor'] = (context, code, settings) => {
    const { actors } = this.#options;
    const roots = new Map<number, { readonly actor: string; readonly root: AnyActorRef }>();
    let running: number | undefined;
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
        roots.set(running!, { actor, root });
        actors.observe(name, root);
        inspectAsHost(root, (event) => this.#holdPromises(actor, event));
      });
    actors.noteMachines(code.machines);
    const alarm: Alarm = (dueMs, run) => {
      const { actor, root } = roots.get(running ?? -1) ?? {};
      // A function continues after a `send` or a `reply` with a timer that is due immediately.
      const isInternal = dueMs === 0 || (dueMs <= context.timeMs() && root && functionOf(logicOf(root)));
      return actor === undefined || isInternal
        ? context.alarm(dueMs, run)
        : this.#holdTimer(context.alarm, actor, dueMs, run);
    };
    const executor = new Executor({ ...context, runAs, alarm }, code, settings);
    const { report, sent } = executor;
    this.#data = executor.data;
    executor.report = (result) => {
      const root = 'activation' in result ? roots.get(result.activation)?.root : undefined;
      actors.noteReport(result, root, executor.data);
      report.call(executor, result);
    };
    executor.sent = (to, event, path) => {
      this.#noteSender(to.join('/'), roots.get(running ?? -1)?.actor);
      sent.call(executor, to, event, path);
    };
    return executor;
  };

  #withTimeout(values: unknown[], target: object, method: string): unknown[] {
    const index = target instanceof ActorReference ? WAITS[method] : undefined;
    const given = (values[index ?? 0] ?? {}) as { readonly timeoutMs?: number; readonly timeout?: number };
    if (index === undefined || typeof given !== 'object' || (given.timeoutMs ?? given.timeout) !== undefined)
      return values;
    const timeoutMs = CALL_MS + DELAYS_PER_WAIT * this.#options.delayMsMax;
    return Object.assign([...values], { [index]: { ...given, timeoutMs } });
  }

  /** The timeout of a call begins when the call is released. */
  #holdCalls(session: ShardSession): void {
    const submit = session.submit.bind(session);
    session.submit = (operation, timeoutMs, outcome) => {
      const release = (): void => {
        try {
          submit(operation, timeoutMs, outcome);
        } catch (error) {
          outcome.reject(error as Error);
        }
      };
      if (!this.#holdOperation(operation, 'call', this.#caller, release))
        return submit(operation, timeoutMs, outcome);
      return { sends: 0 } as Submission;
    };
  }

  #holdOperation(
    operation: Operation,
    kind: Input['kind'],
    from: string | undefined,
    deliver: () => void,
  ): boolean {
    const { actors, delayMsMax: maxMs } = this.#options;
    const actor = keyOf(operation).join('/');
    const isSilent = from === undefined || SILENT.has(operation.kind);
    const release = (): void => {
      // An actor that is not in memory is deleted without a report from the executor.
      if (operation.kind === 'stop' || operation.kind === 'erase') actors.remove(actor);
      deliver();
    };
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
  #holdTimer(alarm: Alarm, actor: string, dueMs: number, run: () => void): () => void {
    const data = describeMs(Math.max(0, dueMs - this.#options.world().now()));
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

  /** XState and `withRetry` announce a promise just before they call its code. */
  #holdPromises(actor: string, event: InspectionEvent): void {
    const child = event.actorRef as AnyActorRef;
    if (event.type === '@xstate.action' && event.action.type === ATTEMPT_STARTED) {
      gates.get(child.system)!.attempts.wrap = (create) => this.#delayed(actor, nameOf(child), create);
    } else if (event.type === '@xstate.event' && event.event.type === 'xstate.init' && isPromise(child)) {
      const logic = logicOf(child)!;
      const delayed = fromPromise(
        this.#delayed(actor, nameOf(child), logic.config as PromiseCreator) as never,
      );
      replaceLogic(child, { ...logic, ...delayed, config: logic.config });
    }
  }

  /**
   * A promise stands for a request to a service, which takes effect at some time before the result arrives. It does so
   * even if the actor has stopped waiting or has crashed by then.
   */
  #delayed(actor: string, label: string, create: PromiseCreator): PromiseCreator {
    const { world, delayMsMax } = this.#options;
    return (args) =>
      new Promise((resolve, reject) => {
        const deadlineMs = world().elapsedMs + delayMsMax;
        const holdResult = (settle: (value: unknown) => void) => (data: unknown) => {
          const maxMs = Math.max(0, deadlineMs - world().elapsedMs);
          this.holder.hold({ kind: 'result', actor, label, data, maxMs, release: () => settle(data) });
        };
        const run = (): void => {
          // In production, the code always starts before it is aborted.
          const controller = new AbortController();
          const abort = (): void => controller.abort(args.signal.reason);
          beginTask();
          new Promise((start) => start(create({ ...args, signal: controller.signal }))).then(
            holdResult(resolve),
            holdResult(reject),
          );
          if (args.signal.aborted) abort();
          else args.signal.addEventListener('abort', abort);
        };
        const release = (): void => world().runMachineCode(run);
        this.holder.hold({ kind: 'effect', actor, label, data: args.input, maxMs: delayMsMax, release });
      });
  }
}
