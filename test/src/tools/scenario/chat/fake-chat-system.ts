import { MemoryJournal } from '../../../../../actors/storage/memory-journal.ts';
import { ApplicationStore } from '../../../../../machines/replication/application/application-store.ts';
import {
  type ChatServiceOperation,
  type ChatServiceQuery,
  chatService,
} from '../../../../../src/applications/chat-service/application.ts';
import type { ChatServiceClient } from '../../../../../src/applications/chat-service/client.ts';
import type { ChatEntry } from '../../../../../src/applications/chatroom/application.ts';
import type { ChatMember, ChatSystem } from '../../../../../src/tools/scenario/chat/chat-system.ts';
import { unreachable } from '../../../../../src/tools/scenario/shared-commands.ts';

/**
 * A chat room without replication. Messages are appended a few event loop iterations after they are sent,
 * once a majority of the fake servers is up. Calls are recorded, so that tests can check what the runner
 * requests and when.
 */
export class FakeChatSystem implements ChatSystem {
  readonly calls: string[] = [];
  readonly up: boolean[];
  disposed = false;
  /** The slots of the room. Skipped slots are undefined. */
  readonly room: (ChatEntry | undefined)[] = [];
  readonly #accounts = Object.assign(new ApplicationStore(new MemoryJournal(), 0, chatService.name), {
    position: 1,
  });
  #waiting: (() => void)[] = [];

  constructor(servers: number) {
    this.up = Array<boolean>(servers).fill(true);
  }

  async join(sender: string): Promise<ChatMember> {
    let known = 0;
    const values = new Map<string, string>();
    const reach = <Value>(value: () => Value) => (this.hasQuorum() ? value() : unreachable);
    const { room } = this;
    return {
      room: {
        send: (text) => {
          this.calls.push(`send ${sender} ${text}`);
          return this.#append(1, (slot) => ({ slot, sender, text }));
        },
        skip: (count = 1) => this.#append(count, () => undefined),
        log: () => room.slice(0, known).filter((line) => line !== undefined),
        get length() {
          return known;
        },
        caughtUp: async (length) => {
          await later();
          known = Math.max(known, length);
        },
        latestLength: async () => {
          known = room.length;
          return room.length;
        },
      },
      store: {
        get: async (key) => reach(() => values.get(key)),
        put: async (key, value) => reach(() => void values.set(key, value)),
        delete: async (key) => reach(() => void values.delete(key)),
      },
    };
  }

  async client(): Promise<ChatServiceClient> {
    this.calls.push('client');
    const state = this.#accounts;
    return {
      execute: async (_application: unknown, operation: unknown) => {
        this.calls.push(`execute at ${this.room.length}`);
        const result: unknown = chatService.apply(operation as ChatServiceOperation, state);
        return result as never;
      },
      query: async (_application: unknown, query: unknown) => {
        const result: unknown = chatService.query(query as ChatServiceQuery, state.reader);
        return result as never;
      },
    };
  }

  async crash(server: number): Promise<void> {
    this.calls.push(`crash ${server} at ${this.room.length}`);
    this.up[server] = false;
  }

  async restart(server: number): Promise<void> {
    this.calls.push(`restart ${server} at ${this.room.length}`);
    this.up[server] = true;
    for (const resume of this.#waiting.splice(0)) resume();
  }

  async disconnect(a: number, b: number): Promise<void> {
    this.calls.push(`disconnect ${a} ${b}`);
  }

  async connect(a: number, b: number): Promise<void> {
    this.calls.push(`connect ${a} ${b}`);
  }

  async crashLeaderAfter(messages: number): Promise<void> {
    this.calls.push(`bomb ${messages} at ${this.room.length}`);
  }

  hasQuorum(): boolean {
    return this.up.filter(Boolean).length * 2 > this.up.length;
  }

  async settled(): Promise<void> {
    this.calls.push('settled');
  }

  async describe(): Promise<string> {
    return `${this.up.filter(Boolean).length} up`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disposed = true;
  }

  async #append(count: number, line: (slot: number) => ChatEntry | undefined): Promise<number> {
    await later();
    if (!this.hasQuorum()) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const first = this.room.length;
    for (let slot = first; slot < first + count; slot++) this.room.push(line(slot));
    return first;
  }
}

function later(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
}
