import { expect } from 'chai';
import { setup } from 'xstate';
import type { Message, Received } from '../../../../actors/core/address.ts';
import { type Effect, persist, send } from '../../../../actors/core/effects.ts';
import type { Program } from '../../../../actors/core/program.ts';
import { packFrame } from '../../../../actors/encoding/codec.ts';
import { MemoryJournal } from '../../../../actors/storage/memory-journal.ts';
import { ApplicationStore } from '../../../../machines/replication/application/application-store.ts';
import { applyToJournal } from '../../../../machines/replication/primary/journal-operations.ts';
import type { FromProgram } from '../../../../machines/replication/primary/messages.ts';
import { HOSTED } from '../../../../machines/replication/primary/messages.ts';
import { primary } from '../../../../machines/replication/primary/primary.ts';
import { decodeChunk, type SessionChunk } from '../../../../machines/replication/sessions/command.ts';
import { DISCARDED } from '../../../../machines/replication/sessions/session-table.ts';
import { RoleDriver, sent } from '../../role-driver.ts';

const CLIENT = 'clients/one';
const ROLE = '0/program';

type Say = Received<Message & { readonly text: string; readonly isKept: boolean }>;

/** Echoes each message. If `isKept` is set, the message is persisted first. */
const echo = setup({
  types: {} as { events: Say },
  actions: {
    answer: ({ event: { from, text, isKept } }: { readonly event: Say }): Effect[] => [
      ...(isKept ? [persist({ key: ['said'], value: Buffer.from(text) })] : []),
      send(from, { type: 'echo', text } as Message),
    ],
  },
}).createMachine({ on: { say: { actions: 'answer' } } });

/** Drives the primary role on node 0, with a fake replica that applies operations on demand. */
class PrimaryDriver {
  readonly store = new ApplicationStore(new MemoryJournal(), 0, 'journal');
  readonly #driver: RoleDriver;
  readonly #injected: Message[] = [];
  stops = 0;
  isReplaying = false;
  #effects: Effect[] = [];

  constructor() {
    const program = (): Program => ({
      roles: { echo },
      start: [{ role: 'echo', input: undefined }],
      stop: () => void this.stops++,
    });
    const services = {
      clock: { now: () => 0, soon: () => {}, after: () => () => {} },
      random: { next: () => 0, integer: (from: number) => from },
      timeMs: () => 0,
      inject: (_role: string, message: Message) => void this.#injected.push(message),
    };
    this.#driver = new RoleDriver(primary, ROLE, {
      node: '0',
      role: 'program',
      leaderRole: 'server',
      application: 'journal',
      program,
      workers: [],
      state: () => this.store.reader,
      version: () => this.store.records.changedBytes,
      isReplaying: () => this.isReplaying,
      services,
    });
  }

  receive(message: Message, from: `${string}/${string}` = '0/replica'): readonly Effect[] {
    const effects = this.#deliver(message, from);
    for (let next = this.#injected.shift(); next !== undefined; next = this.#injected.shift())
      effects.push(...this.#deliver(next, ROLE));
    this.#effects.push(...effects);
    return effects;
  }

  /** Delivers a message, and queues the messages that the role sends to itself. Flushes take no time. */
  #deliver(message: Message, from: `${string}/${string}`): Effect[] {
    return this.#driver.receive(message, from).filter((effect) => {
      if (effect.effect === 'awaitDurable')
        this.#injected.push({ type: 'persisted', token: effect.token } as Message);
      if (effect.effect !== 'send' || effect.to !== ROLE) return true;
      this.#injected.push(effect.message);
      return false;
    });
  }

  say(text: string, { isKept = false, isRead = false, run = 1 } = {}): readonly Effect[] {
    const message = { type: 'say', text, isKept } as Message;
    const frame = packFrame([{ to: `${HOSTED}/echo`, from: CLIENT, message }]);
    return this.receive({ type: 'toProgram', run, frame, isRead } as Message, CLIENT);
  }

  /** Applies all pending requests and delivers the replies. */
  apply(): readonly Effect[] {
    const requests = sent(this.#effects.splice(0), 'request');
    return requests.flatMap(([, request]) => {
      const chunk = decodeChunk((request as unknown as { chunk: Uint8Array }).chunk) as SessionChunk;
      if (chunk.kind === 'open')
        return this.receive({
          type: 'reply',
          outcome: { kind: 'opened', nonce: chunk.nonce, session: 7 },
        } as never);
      if (chunk.kind === 'close') return [];
      const results = chunk.operations.map(([, operation]) =>
        this.store.operations.run({ apply: applyToJournal as never }, operation),
      );
      const { session, first } = chunk;
      return this.receive({ type: 'reply', outcome: { kind: 'results', session, first, results } } as never);
    });
  }

  lead(node: string): readonly Effect[] {
    return this.receive({ type: 'leadership', leader: node } as Message);
  }
}

function running(): PrimaryDriver {
  const driver = new PrimaryDriver();
  driver.lead('0');
  driver.apply();
  driver.apply();
  return driver;
}

const echoes = (effects: readonly Effect[]) =>
  sent(effects, 'fromProgram').flatMap(([, message]) =>
    (message as unknown as FromProgram).envelopes.map(({ message: said }) => (said as unknown as Say).text),
  );

describe('the primary role', () => {
  it('starts the program once the run has a number, and notifies clients that asked earlier', () => {
    const driver = new PrimaryDriver();
    expect(sent(driver.say('a', { run: 0 }))).to.deep.equal([[CLIENT, { type: 'runsElsewhere' }]]);
    driver.lead('0');
    driver.apply();
    const announcements = sent(driver.apply(), 'fromProgram');
    expect(announcements).to.deep.equal([[CLIENT, { type: 'fromProgram', run: 1, envelopes: [] }]]);
  });

  it('holds back a response until the writes it depends on are replicated', () => {
    const driver = running();
    expect(echoes(driver.say('a', { isKept: true }))).to.deep.equal([]);
    expect(echoes(driver.apply())).to.deep.equal(['a']);
  });

  it('delivers a read only after confirming that the node is still the leader', () => {
    const driver = running();
    const [[to, confirmRead]] = sent(driver.say('a', { isRead: true }), 'confirmRead') as [[string, Message]];
    expect(to).to.equal('0/server');
    expect(echoes(driver.receive({ ...confirmRead, type: 'readConfirmed' }))).to.deep.equal(['a']);
  });

  it('drops a frame addressed to another run', () => {
    const driver = running();
    expect(echoes(driver.say('a', { run: 9 }))).to.deep.equal([]);
  });

  it('stops the program when another node becomes the leader', () => {
    const driver = running();
    driver.say('a');
    expect(sent(driver.lead('1'), 'runsElsewhere')).to.deep.equal([[CLIENT, { type: 'runsElsewhere' }]]);
    expect(driver.stops).to.equal(1);
    expect(echoes(driver.say('b'))).to.deep.equal([]);
  });

  it('stops the program before it can read a state whose deferred operations are not replayed yet', () => {
    const driver = running();
    driver.isReplaying = true;
    expect(echoes(driver.say('a'))).to.deep.equal([]);
    expect(driver.stops).to.equal(1);
    driver.isReplaying = false;
    driver.apply();
    driver.apply();
    expect(echoes(driver.say('b', { run: 2 }))).to.deep.equal(['b']);
  });

  it('begins another run if the number of its run is lost', () => {
    const driver = new PrimaryDriver();
    driver.say('a', { run: 0 });
    driver.lead('0');
    driver.apply();
    const outcome = { kind: 'results', session: 7, first: 1, results: [DISCARDED] };
    const effects = driver.receive({ type: 'reply', outcome } as never);
    expect(sent(effects, 'fromProgram')).to.deep.equal([]);
    const chunks = sent(effects, 'request').map(
      ([, request]) => (request as unknown as { chunk: Uint8Array }).chunk,
    );
    expect(chunks.map((chunk) => decodeChunk(chunk).kind)).to.deep.equal(['close', 'open']);
  });

  it('restarts the program when another run has begun while this node is still the leader', () => {
    const driver = running();
    driver.store.operations.run({ apply: applyToJournal as never }, ['begin']);
    driver.say('a');
    expect(driver.stops).to.equal(1);
    driver.apply();
    driver.apply();
    expect(echoes(driver.say('b', { run: 3 }))).to.deep.equal(['b']);
  });
});
