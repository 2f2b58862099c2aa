import { UserData } from '../../data/user-data.ts';
import type { Interception } from '../../executor/instance/interception.ts';
import type { UserCode } from '../../executor/module/machines-module.ts';
import { RESPONSE, type Response, requesterOf } from '../../logic/responses.ts';
import { type ActorKey, callerAt, isKeyPath, keyOf } from '../../messages/addresses.ts';
import { isEnd, isEvent, type Operation } from '../../messages/operations.ts';
import { eventOf } from '../../shard/delivery/call-keys.ts';
import type { Transit } from '../../shard/settings.ts';
import type { Task } from '../task.ts';
import type { Interference } from '../test-world.ts';
import { HeldCalls } from './held-calls.ts';
import type { HeldPromises } from './held-promises.ts';
import { HeldTimers } from './held-timers.ts';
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
  readonly calls: HeldCalls;
  readonly held: Set<Operation> = new Set();
  readonly #actors: ObservedActors;
  readonly #promises: HeldPromises;
  readonly #timers: HeldTimers;
  /** By receiver, the actor that has sent to it during a macrostep. Undefined if that is unknown or ambiguous. */
  readonly #senders = new Map<string, { readonly step: number; readonly actor: string | undefined }>();
  readonly #released = new WeakSet<Operation>();
  #route!: (operation: Operation) => void;
  #data!: UserData;

  constructor(scheduler: Scheduler, actors: ObservedActors, promises: HeldPromises) {
    this.holder = scheduler;
    this.#actors = actors;
    this.#promises = promises;
    this.#timers = new HeldTimers(scheduler);
    this.calls = new HeldCalls(scheduler, (...call) => this.#holdOperation('call', ...call));
  }

  connect(route: (operation: Operation) => void): void {
    this.#route = route;
  }

  holds(operation: Operation): boolean {
    const isForCaller = isEvent(operation) && (callerAt(operation.path) || isKeyPath(operation.path));
    if (isForCaller || this.#released.has(operation)) return false;
    const isHeld = this.#holdOperation('message', operation, this.#senderOf(operation), () => {
      this.#released.add(operation);
      this.held.delete(operation);
      this.#route(operation);
    });
    if (isHeld) this.held.add(operation);
    return isHeld;
  }

  noteRemoved(key: ActorKey): void {
    this.#actors.remove(key.join('/'));
  }

  holdsTask(task: Task, minMs: number, resume: () => void): boolean {
    return this.#promises.holdsTask(task, minMs, resume);
  }

  intercept({ machines, codecs }: UserCode, hasResources: boolean): Interception {
    this.#actors.noteMachines(machines);
    this.#data = new UserData({ codecs, outgoing: { sent() {} } });
    return {
      noteRoot: (key, root) => this.#actors.observe(key, root),
      noteReport: (key, report) => this.#actors.noteReport(key, report, this.#data),
      noteSent: (from, to) => this.#noteSender(to.join('/'), from.join('/')),
      noteTimer: (key, number) => this.#timers.noteStart(key.join('/'), number),
      holdsTimer: (key, timer, fire) => this.#timers.holds(key.join('/'), timer, fire),
      runPromise: (key, create, args) => this.#promises.run(key.join('/'), create, args),
      noteStopping: () => {
        this.holder.noteRestart();
        // The promises may need what `provide` has opened, which is closed next.
        if (hasResources) this.holder.releaseEffects();
      },
    };
  }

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

  #noteSender(receiver: string, actor: string): void {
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
}
