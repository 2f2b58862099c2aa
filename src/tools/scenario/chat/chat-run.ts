import type { Cancel } from '../../../../actors/core/world.ts';
import { ChatStatus } from '../../../applications/chat-service/chat-status.ts';
import { type ChatServiceClient, chatServiceThrough } from '../../../applications/chat-service/client.ts';
import type { CallKind } from '../../simulation/user-applications.ts';
import type { Environment, ScenarioRun } from '../grammar.ts';
import { clockOf, sleepIn } from '../script-clock.ts';
import { ScriptFaults } from '../script-faults.ts';
import { type ScriptStore, type SharedRun, unreachable } from '../shared-commands.ts';
import type { TypedCall } from './application-calls.ts';
import type { ChatMember, ChatSystem, OpenChatSystem } from './chat-system.ts';
import { describeResponse, linesOfResponse, type ServiceResponse } from './service-commands.ts';

/** The polling interval of waits. */
const POLL_MS = 2;
/** Maximum number of messages in flight. Further messages wait until these are chosen. */
const OUTSTANDING_MAX = 256;

/**
 * The state of a running chat script.
 *
 * A script's output must not depend on timing. Commands that print, inject a fault or repair one therefore
 * first wait until all earlier messages are chosen and known to the clients, as long as a majority is up and
 * connected. `timeBombLeader` with a positive count does not wait, because its crash is meant to interrupt
 * work in progress.
 */
export class ChatRun implements ScenarioRun, SharedRun {
  readonly service = chatServiceThrough(async (work) => {
    const result = await this.#orUnreachable(async () => work(await this.#ownClient()));
    return result === unreachable ? ChatStatus.failed : result;
  });
  readonly faults = new ScriptFaults(() => this.#cluster, {
    beforeChange: () => this.#allChosen(),
    beforeCountdown: () => this.allClear(),
  });
  readonly #environment: Environment;
  readonly #open: OpenChatSystem;
  #system: ChatSystem | undefined;
  #members: ChatMember[] = [];
  /** The client for the chat service, created on first use. */
  #sharedClient: Promise<ChatServiceClient> | undefined;
  /** Messages and skips that are not yet known to be chosen. */
  readonly #outstanding = new Set<Promise<void>>();
  /** The number of slots in the room that are known to be filled. */
  #length = 0;
  #failure: { readonly cause: unknown } | undefined;

  constructor(environment: Environment, open: OpenChatSystem) {
    this.#environment = environment;
    this.#open = open;
  }

  sleep(ms: number): Promise<void> {
    return sleepIn(this.#environment, ms);
  }

  print(line: string): void {
    this.#environment.print(line);
  }

  get isExplained(): boolean {
    return this.#environment.note !== undefined;
  }

  respond(response: ServiceResponse): void {
    for (const line of linesOfResponse(response)) this.print(line);
    this.#environment.note?.(describeResponse(response, this.#cluster.hasQuorum()));
  }

  async start(servers: number, clients: number): Promise<void> {
    this.#system = await this.#open({ servers, ...this.#environment });
    this.#members = await Promise.all(
      Array.from({ length: clients }, (_, client) => this.#cluster.join(String(client))),
    );
    // Without this wait, a response could be lost when a server crashes, and the number of messages that a
    // Raft leader sends would vary.
    await this.#cluster.settled();
  }

  sendMessage(client: number, text: string): void | Promise<void> {
    this.#track(this.#member(client).room.send(text), 1);
    if (this.#outstanding.size >= OUTSTANDING_MAX) return this.#allChosen();
  }

  async timeBombLeader(messages: number): Promise<void> {
    this.faults.assertReachable();
    if (messages === 0) await this.#allChosen();
    await this.#cluster.crashLeaderAfter(messages);
  }

  async allClear(): Promise<void> {
    const system = this.#cluster;
    // A scheduled crash may occur during the wait, in which case a new leader takes over.
    do {
      await this.#allChosen();
      await system.settled();
      await this.#allChosen();
      while (!(await this.#hasCompleteCopies())) await this.sleep(POLL_MS);
    } while (this.#outstanding.size > 0 && system.hasQuorum());
  }

  async printChatLog(client: number): Promise<void> {
    await this.#allChosen();
    for (const { slot, sender, text } of this.#member(client).room.log())
      this.print(`${slot} ${sender}: ${text}`);
  }

  async skipSlots(count: number): Promise<void> {
    await this.allClear();
    if (count === 0) return;
    const { room } = this.#members[0] ?? (await this.#cluster.join('skipper'));
    this.#track(room.skip(count), count);
    await this.#allChosen();
  }

  store(client: number): ScriptStore {
    const { store } = this.#member(client);
    return {
      get: (key) => this.#orUnreachable(() => store.get(key)),
      put: (key, value) => this.#orUnreachable(() => store.put(key, value)),
      delete: (key) => this.#orUnreachable(() => store.delete(key)),
    };
  }

  async call(client: number, kind: CallKind, call: TypedCall): Promise<void> {
    const line = await this.#orUnreachable(() => this.#member(client).call(kind, call));
    this.print(line === unreachable ? 'ERR_CONN' : line);
  }

  async lock(client: number, name: string): Promise<void> {
    const token = await this.#orUnreachable(() => this.#member(client).locks.lock(name));
    this.print(`${name}:${token === unreachable ? 'ERR_CONN' : (token ?? 'ERR_HELD')}`);
  }

  async unlock(client: number, name: string): Promise<void> {
    const wasHeld = await this.#orUnreachable(() => this.#member(client).locks.unlock(name));
    if (wasHeld !== true) this.print(`${name}:${wasHeld === unreachable ? 'ERR_CONN' : 'ERR_NOT_HELD'}`);
  }

  async printLocks(client: number, prefix: string): Promise<void> {
    const lines = await this.#orUnreachable(() => this.#member(client).locks.list(prefix));
    for (const line of lines === unreachable ? ['ERR_CONN'] : lines) this.print(line);
  }

  async describe(): Promise<string> {
    return (await this.#system?.describe()) ?? 'nothing started';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#system?.[Symbol.asyncDispose]();
  }

  get #cluster(): ChatSystem {
    if (this.#system === undefined) throw new Error('the script has not started any servers');
    return this.#system;
  }

  #member(client: number): ChatMember {
    const member = this.#members[client];
    if (member === undefined) throw new Error(`the script has no client ${client}`);
    return member;
  }

  #ownClient(): Promise<ChatServiceClient> {
    if (this.#sharedClient !== undefined) return this.#sharedClient;
    const client = this.#cluster.client();
    this.#sharedClient = client;
    // If creating the client fails, retry on the next command.
    client.catch(() => {
      this.#sharedClient = undefined;
    });
    return client;
  }

  #track(placed: Promise<number>, slots: number): void {
    const done = placed.then(
      (first) => {
        this.#length = Math.max(this.#length, first + slots);
        this.#outstanding.delete(done);
      },
      (cause: unknown) => {
        this.#outstanding.delete(done);
        this.#failure ??= { cause };
      },
    );
    this.#outstanding.add(done);
  }

  /** Waits until every sent message is chosen and known to every client, or until the quorum is lost. */
  async #allChosen(): Promise<void> {
    await this.#whileQuorum(async () => {
      await Promise.all(this.#outstanding);
      await Promise.all(this.#members.map(({ room }) => room.caughtUp(this.#length)));
    });
    // At a prompt, the run continues after a failure.
    const failure = this.#failure;
    this.#failure = undefined;
    if (failure !== undefined) throw failure.cause;
  }

  /**
   * Returns whether every client has caught up with the longest log of any running server. Clients catch up
   * even without a quorum.
   */
  async #hasCompleteCopies(): Promise<boolean> {
    const [first] = this.#members;
    if (first === undefined) return true;
    const length = await first.room.latestLength();
    return this.#members.every(({ room }) => room.length >= length);
  }

  async #orUnreachable<Value>(work: () => Promise<Value>): Promise<Value | typeof unreachable> {
    if (!this.#cluster.hasQuorum()) return unreachable;
    const result = await this.#whileQuorum(work);
    return result === undefined ? unreachable : result.value;
  }

  /** Runs work that needs a quorum. Resolves to undefined if the quorum is lost first. */
  async #whileQuorum<Value>(work: () => Promise<Value>): Promise<{ readonly value: Value } | undefined> {
    this.faults.assertReachable();
    let cancel: Cancel | undefined;
    return new Promise<{ readonly value: Value } | undefined>((resolve, reject) => {
      const { signal } = this.#environment;
      const poll = (): void => {
        if (signal.aborted) reject(signal.reason);
        else if (this.#cluster.hasQuorum()) cancel = clockOf(this.#environment).after(POLL_MS, poll);
        else resolve(undefined);
      };
      work().then((value) => resolve({ value }), reject);
      poll();
    }).finally(() => cancel?.());
  }
}
