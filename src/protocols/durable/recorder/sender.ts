import type { SnapshotFrom } from 'xstate';
import type { ActorReference } from '../../../durable/references/actor-reference.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { type Call, type CallKind, callError, type History, observed, type Update } from './history.ts';
import type { Recorder, RecorderEvent, RecorderModule } from './recorder-machine.ts';

/** The part of the public API that all kinds of actor systems share. */
export type ActorClient = Pick<Actors<RecorderModule>, 'start' | 'get'>;

type UpdateContent<One = Update> = One extends Update ? Omit<One, 'at'> : never;

const NO_TIMEOUT = Number.POSITIVE_INFINITY;

/** Makes calls through one system and records them in a history. The returned promises never reject. */
export class Sender {
  readonly name: string;
  readonly #client: ActorClient;
  readonly #history: History;
  readonly #run: string;
  readonly #closing = new AbortController();
  readonly #unsubscribes: (() => void)[] = [];

  constructor(name: string, client: ActorClient, history: History, run: string) {
    this.name = name;
    this.#client = client;
    this.#history = history;
    this.#run = run;
  }

  reference(actor: string): ActorReference<Recorder> {
    return this.#client.get('recorder', actor);
  }

  start(actor: string, timeoutMs = NO_TIMEOUT): Promise<Call> {
    return this.#call(actor, 'start', async ({ id }) => {
      const input = { run: this.#run, incarnation: id };
      await this.#client.start('recorder', { id: actor, input, timeoutMs });
    });
  }

  stop(actor: string, timeoutMs = NO_TIMEOUT): Promise<Call> {
    return this.#call(actor, 'stop', () => this.reference(actor).delete({ timeoutMs }));
  }

  getSnapshot(actor: string, timeoutMs = NO_TIMEOUT): Promise<Call> {
    return this.#call(actor, 'getSnapshot', async (call) => {
      call.snapshot = observed(await this.reference(actor).getSnapshot({ timeoutMs }));
    });
  }

  /** Sends the event that `eventOf` creates from the call's id. */
  deliver(
    actor: string,
    kind: 'send' | 'ask',
    eventOf: (id: string) => RecorderEvent,
    timeoutMs = NO_TIMEOUT,
  ): Promise<Call> {
    return this.#call(actor, kind, async (call) => {
      const event = eventOf(call.id);
      call.event = event;
      if ('to' in event) call.recipient = (event.to as ActorReference<Recorder>).id;
      if (kind === 'send') await this.reference(actor).send(event, { timeoutMs });
      else call.snapshot = observed(await this.reference(actor).ask(event, { timeoutMs }));
    });
  }

  subscribe(actor: string): Call {
    const call = this.#history.addCall(this.name, actor, 'subscribe');
    const observer = {
      next: (snapshot: SnapshotFrom<Recorder>) =>
        this.#update(call, { kind: 'next', snapshot: observed(snapshot) }),
      resync: () => this.#update(call, { kind: 'resync' }),
      complete: () => this.#update(call, { kind: 'complete' }),
      error: (error: unknown) => this.#update(call, { kind: 'error', error: callError(error) }),
    };
    const subscription = this.reference(actor).subscribe(observer);
    this.#unsubscribes.push(() => {
      subscription.unsubscribe();
      this.#update(call, { kind: 'close' });
    });
    return call;
  }

  unsubscribeOldest(): void {
    this.#unsubscribes.shift()?.();
  }

  /** Waits in the background until the actor's log has grown by `entries`. */
  waitFor(actor: string, entries: number): void {
    const call = this.#history.addCall(this.name, actor, 'waitFor');
    const condition = (snapshot: SnapshotFrom<Recorder>): boolean => {
      this.#update(call, { kind: 'next', snapshot: observed(snapshot) });
      return snapshot.context.log.length >= call.snapshot!.context.log.length + entries;
    };
    const { signal } = this.#closing;
    this.reference(actor)
      .waitFor(condition, { timeoutMs: NO_TIMEOUT, signal })
      .then(
        () => this.#update(call, { kind: 'close' }),
        (error: unknown) =>
          this.#update(call, signal.aborted ? { kind: 'close' } : { kind: 'error', error: callError(error) }),
      );
  }

  /** Waits in the background for the actor's output. */
  output(actor: string): void {
    const { signal } = this.#closing;
    void this.#call(actor, 'output', async (call) => {
      call.output = await this.reference(actor).output({ timeoutMs: NO_TIMEOUT, signal });
    });
  }

  /** Cancels all subscriptions and pending waits. Call this after the last history check. */
  close(): void {
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    this.#closing.abort();
  }

  async #call(actor: string, kind: CallKind, perform: (call: Call) => Promise<void>): Promise<Call> {
    const call = this.#history.addCall(this.name, actor, kind);
    try {
      await perform(call);
    } catch (error) {
      call.error = callError(error);
    }
    call.responded = this.#history.now();
    return call;
  }

  #update(call: Call, content: UpdateContent): void {
    const at = this.#history.now();
    call.updates.push({ ...content, at });
    if (call.responded !== undefined) return;
    if (content.kind === 'next') call.snapshot = content.snapshot;
    else if (content.kind === 'error') call.error = content.error;
    else return;
    call.responded = at;
  }
}
