import { expect } from 'chai';
import type {
  ClientAnswer,
  ClientMessage,
  Read,
  ReadResults,
  Write,
} from '../../../../machines/eventual/client-messages.ts';
import { packOperations } from '../../../../machines/eventual/encoding/operations.ts';
import type { Session } from '../../../../machines/eventual/versions/session.ts';
import type { ClientOptions } from '../../../../src/client/client-options.ts';
import { EventualClient } from '../../../../src/client/eventual/eventual-client.ts';
import { WriteOrder } from '../../../../src/client/eventual/write-order.ts';
import { Gateway } from '../../../../src/client/gateway.ts';
import { type Arrived, StageHost } from '../stage-host.ts';

/** Returns a session that covers the writes of one server. */
const clockOf = (server: number, counter: number): Session => ({
  order: [server, counter],
  past: [[server, 1, counter]],
});

/** A test harness that connects clients to two fake servers. */
class Stage {
  readonly host = new StageHost(['0', '1']);
  readonly gateway = new Gateway(this.host, 'replica');
  readonly #order = new WriteOrder(this.gateway);
  #clients = 0;
  #names = 0;
  /** Whether the servers respond to attach requests. */
  attaches = true;

  constructor() {
    this.host.attach({
      receive: (envelopes, from) => this.gateway.receive(envelopes, from),
      ended: (node) => this.gateway.nodeEnded(node),
      warn: () => {},
    });
    for (const node of this.host.nodes) this.gateway.nodeStarted(node);
  }

  client(server = '0', options: ClientOptions = {}): EventualClient {
    return new EventualClient(`client-${this.#clients++}`, this.gateway, {
      ...options,
      server,
      order: this.#order,
      nameOf: String,
      closed: () => {},
    });
  }

  /**
   * Advances time by `ms` and returns the messages that arrived since the last call. Responds to attach
   * requests.
   */
  async arrivals(ms = 1): Promise<Arrived[]> {
    await this.host.pass(ms);
    const arrived = this.host.arrived.splice(0);
    const attaching = arrived.filter((message) => isOf(message, 'attach'));
    if (attaching.length === 0 || !this.attaches) return arrived;
    for (const { message, ...from } of attaching) {
      const attachment = `name-${++this.#names}`;
      this.host.answer(from, { type: 'attached', id: message.id, attachment } satisfies ClientAnswer);
    }
    const others = arrived.filter((message) => !isOf(message, 'attach'));
    return [...others, ...(await this.arrivals())];
  }

  /** Returns only the write messages among the arrivals. */
  async writes(ms?: number): Promise<(Arrived & { readonly message: Write })[]> {
    return (await this.arrivals(ms)).filter((arrived) => isOf(arrived, 'write'));
  }

  async reads(ms?: number): Promise<(Arrived & { readonly message: Read })[]> {
    return (await this.arrivals(ms)).filter((arrived) => isOf(arrived, 'read'));
  }

  async answer(to: Arrived, message: ClientAnswer): Promise<void> {
    this.host.answer(to, message);
    await this.host.pass(1);
  }

  written(to: Arrived & { readonly message: Write }, session: Session): Promise<void> {
    const { attachment, number } = to.message;
    return this.answer(to, { type: 'written', attachment, number, session });
  }
}

function isOf<Type extends ClientMessage['type']>(
  arrived: Arrived,
  type: Type,
): arrived is Arrived & { readonly message: Extract<ClientMessage, { type: Type }> } {
  return arrived.message.type === type;
}

/** Tracks a promise: `outcome` is `'waits'` until it settles, then its value or error code. */
function watch<Value>(promise: Promise<Value>): { readonly outcome: unknown } {
  const watched: { outcome: unknown } = { outcome: 'waits' };
  promise.then(
    (value) => {
      watched.outcome = value;
    },
    (error: { code?: string; name: string }) => {
      watched.outcome = error.code ?? error.name;
    },
  );
  return watched;
}

const puts = (...entries: readonly (readonly [string, string])[]) =>
  Buffer.from(packOperations(entries.map(([key, value]) => ({ key, value })))).toString('hex');
const operationsOf = ({ message }: { readonly message: Write }) =>
  Buffer.from(message.operations).toString('hex');

/** The results of a read of two keys, of which only the first has a value. */
const FIRST_OF_TWO_KEYS: ReadResults = {
  values: ['1', undefined],
  puts: [[[1, 7]], []],
  session: clockOf(1, 7),
  applied: [1, 7],
  floor: [],
  contested: [],
};

describe('EventualClient', () => {
  let stage: Stage;
  beforeEach(() => {
    stage = new Stage();
  });

  it('attaches before its first write, and retries an unanswered attach request', async () => {
    stage.attaches = false;
    const client = stage.client();
    const outcome = watch(client.put('a', '1'));
    const asked = await stage.arrivals(600);
    expect(asked.map(({ message }) => message)).to.deep.equal(
      Array(3).fill({ type: 'attach', id: 1 }).slice(0, asked.length),
    );
    expect(asked).to.have.length.within(2, 3);
    for (const attachment of ['x', 'y']) {
      stage.host.answer(asked[0]!, { type: 'attached', id: 1, attachment } satisfies ClientAnswer);
    }
    const [write, ...rest] = await stage.writes();
    expect([write!.message.attachment, write!.message.number, rest]).to.deep.equal(['x', 1, []]);
    await stage.written(write!, clockOf(0, 1));
    expect(outcome.outcome).to.equal(undefined);
    void client.put('b', '2');
    expect((await stage.arrivals()).map(({ message }) => message.type)).to.deep.equal(['write']);
  });

  it('fails a write with SYNOD_UNREACHABLE if the server stops before the client is attached', async () => {
    stage.attaches = false;
    const outcome = watch(stage.client().put('a', '1'));
    await stage.host.pass(1);
    stage.gateway.nodeEnded('0');
    await stage.host.pass(1);
    expect(outcome.outcome).to.equal('SYNOD_UNREACHABLE');
  });

  it('batches concurrent writes into one message and resolves them on its acknowledgement', async () => {
    const client = stage.client();
    const outcomes = [watch(client.put('a', '1')), watch(client.put('b', '2'))];
    const [write, ...rest] = await stage.writes();
    expect(rest).to.deep.equal([]);
    expect(operationsOf(write!)).to.equal(puts(['a', '1'], ['b', '2']));
    expect(write!.message).to.include({ number: 1 });
    expect(client.inFlight).to.equal(2);
    await stage.written(write!, clockOf(0, 2));
    expect(outcomes.map(({ outcome }) => outcome)).to.deep.equal([undefined, undefined]);
    expect(client.inFlight).to.equal(0);
  });

  it('pipelines write messages, each carrying the session as of the time it was sent', async () => {
    const client = stage.client();
    void client.put('a', '1');
    const [first] = await stage.writes();
    void client.put('b', '2');
    const [second] = await stage.writes();
    await stage.written(first!, clockOf(0, 1));
    void client.put('c', '3');
    const [third] = await stage.writes();
    expect([second, third].map((write) => write?.message.number)).to.deep.equal([2, 3]);
    expect(second!.message.session).to.deep.equal({ order: [], past: [] });
    expect(third!.message.session).to.deep.equal(clockOf(0, 1));
    expect(new Set([first, second, third].map((write) => write?.message.attachment)).size).to.equal(1);
  });

  it('preserves call order across clients of the same server, even within one tick', async () => {
    const [first, second, elsewhere] = [stage.client(), stage.client(), stage.client('1')];
    void first.put('k', '1');
    void elsewhere.put('k', 'x');
    void second.put('k', '2');
    void elsewhere.put('k', 'y');
    void first.put('k', '3');
    const writes = await stage.writes();
    const at = (node: string) => writes.filter((write) => write.node === node).map(operationsOf);
    expect(at('0')).to.deep.equal([puts(['k', '1']), puts(['k', '2']), puts(['k', '3'])]);
    expect(at('1')).to.deep.equal([puts(['k', 'x'], ['k', 'y'])]);
  });

  it('sends a read only after earlier writes are acknowledged, and orders later writes after what it read', async () => {
    const client = stage.client();
    void client.put('a', '1');
    const value = watch(client.get('a'));
    const other = watch(client.get('b'));
    const after = watch(client.put('c', '3'));
    const [write, ...early] = await stage.arrivals();
    expect(early).to.deep.equal([]);
    await stage.written(write as Arrived & { message: Write }, clockOf(0, 1));
    const [read, ...more] = await stage.reads();
    expect(more).to.deep.equal([]);
    expect(read!.message).to.deep.include({ keys: ['a', 'b'], past: [[0, 1, 1]] });
    await stage.answer(read!, {
      type: 'values',
      id: read!.message.id,
      ...FIRST_OF_TWO_KEYS,
    });
    expect([value.outcome, other.outcome, after.outcome]).to.deep.equal(['1', undefined, 'waits']);
    const [last] = await stage.writes();
    expect(last!.message.session.order).to.deep.equal([0, 1, 1, 7]);
  });

  it('requests the remaining keys after a partial read response, with the updated session', async () => {
    const client = stage.client();
    const values = ['a', 'b', 'c'].map((key) => watch(client.get(key)));
    const [read] = await stage.reads();
    const { id } = read!.message;
    await stage.answer(read!, { type: 'values', id, ...FIRST_OF_TWO_KEYS });
    expect(values.map(({ outcome }) => outcome)).to.deep.equal(['1', undefined, 'waits']);
    const [rest] = await stage.reads();
    expect(rest!.message).to.deep.include({ keys: ['c'], past: [[1, 1, 7]] });
  });

  it('fails a read with SYNOD_DEPENDENCY if the server is behind the session', async () => {
    const client = stage.client();
    const value = watch(client.get('a'));
    const [read] = await stage.reads();
    await stage.answer(read!, { type: 'behind', id: read!.message.id });
    expect(value.outcome).to.equal('SYNOD_DEPENDENCY');
  });

  it('moves to another server after its writes are acknowledged, keeping its session but not its attachment', async () => {
    const client = stage.client();
    void client.put('a', '1');
    const moved = watch(client.moveTo(1));
    void client.put('b', '2');
    const [before, ...early] = await stage.writes();
    expect(early).to.deep.equal([]);
    expect([moved.outcome, client.node]).to.deep.equal(['waits', 0]);
    await stage.written(before!, clockOf(0, 1));
    const [detach, write] = await stage.arrivals();
    expect(moved.outcome).to.equal(undefined);
    expect(detach).to.deep.include({
      node: '0',
      message: { type: 'detach', attachment: before!.message.attachment },
    });
    expect(write).to.include({ node: '1' });
    expect(write!.message).to.deep.include({ number: 1, session: clockOf(0, 1) });
    expect((write!.message as Write).attachment).not.to.equal(before!.message.attachment);
  });

  it('does not block the other clients of its old server after it has moved to a silent server', async () => {
    const [mover, other] = [stage.client(), stage.client()];
    void other.put('a', '1');
    await stage.written((await stage.writes())[0]!, clockOf(0, 1));
    stage.attaches = false;
    void mover.moveTo(1);
    void other.put('a', '2');
    void mover.put('b', '1');
    void other.put('a', '3');
    expect((await stage.writes()).map(operationsOf)).to.deep.equal([puts(['a', '2']), puts(['a', '3'])]);
  });

  it('sends a write that follows a move to its current server', async () => {
    const client = stage.client();
    void client.moveTo(0);
    void client.put('a', '1');
    expect((await stage.writes(100)).map(operationsOf)).to.deep.equal([puts(['a', '1'])]);
  });

  it('names its previous attachment when it attaches to the same server again', async () => {
    const client = stage.client();
    stage.attaches = false;
    const previous = [];
    for (const [visit, server] of [0, 1, 0, 1, 0].entries()) {
      if (visit > 0) void client.moveTo(server);
      void client.put('a', '1');
      const attach = (await stage.arrivals()).find((arrived) => isOf(arrived, 'attach'))!;
      previous.push(attach.message.previous);
      await stage.answer(attach, { type: 'attached', id: attach.message.id, attachment: `visit ${visit}` });
      await stage.written((await stage.writes())[0]!, clockOf(server, visit + 1));
    }
    expect(previous).to.deep.equal([undefined, undefined, 'visit 0', 'visit 1', 'visit 2']);
  });

  it('fails calls immediately while its server is down or it has none, and recovers when the server restarts', async () => {
    const client = stage.client();
    stage.gateway.nodeEnded('0');
    const outcomes = [watch(client.put('a', '1')), watch(client.get('a')), watch(client.delete('a'))];
    await stage.host.pass(1);
    expect(outcomes.map(({ outcome }) => outcome)).to.deep.equal(Array(3).fill('SYNOD_UNREACHABLE'));
    stage.gateway.nodeStarted('0');
    void client.put('a', '2');
    const [write] = await stage.writes();
    expect(operationsOf(write!)).to.equal(puts(['a', '2']));
    await stage.written(write!, clockOf(0, 1));
    const left = watch(client.leave());
    const put = watch(client.put('a', '3'));
    await stage.host.pass(1);
    expect([left.outcome, client.node, put.outcome]).to.deep.equal([
      undefined,
      undefined,
      'SYNOD_UNREACHABLE',
    ]);
  });

  it('reports an unknown outcome instead of resending a write to a restarted server', async () => {
    const client = stage.client();
    const sent = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    stage.gateway.nodeEnded('0');
    await stage.host.pass(1);
    expect(sent.outcome).to.equal('SYNOD_UNKNOWN_OUTCOME');
    stage.gateway.nodeStarted('0');
    void client.put('b', '2');
    const [next, ...rest] = await stage.writes(5000);
    expect(rest.every(({ message }) => message.attachment === next!.message.attachment)).to.equal(true);
    expect(next!.message.attachment).not.to.equal(write!.message.attachment);
    expect(next!.message.number).to.equal(1);
    expect(operationsOf(next!)).to.equal(puts(['b', '2']));
  });

  it('does not resend a write after the server has dropped the attachment', async () => {
    const client = stage.client();
    const sent = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    const { attachment, number } = write!.message;
    await stage.answer(write!, { type: 'unattached', attachment, number });
    expect(sent.outcome).to.equal('SYNOD_UNKNOWN_OUTCOME');
    expect(await stage.writes(5000)).to.deep.equal([]);
  });

  it('resends an unacknowledged write unchanged, with exponential backoff', async () => {
    const client = stage.client();
    const sent = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    const again = await stage.writes(9000);
    expect(again).to.have.length.within(3, 8);
    for (const other of again) expect(other.message).to.deep.equal(write!.message);
    expect(sent.outcome).to.equal('waits');
  });

  it('resends writes from a reported gap only once, even if the gap is reported twice', async () => {
    const client = stage.client();
    const writes = [];
    for (const key of ['a', 'b', 'c', 'd']) {
      void client.put(key, '');
      writes.push(...(await stage.writes()));
    }
    const { attachment } = writes[0]!.message;
    for (let report = 0; report < 2; report++) {
      stage.host.answer(writes[0]!, { type: 'writeGap', attachment, expected: 2 } satisfies ClientAnswer);
    }
    expect((await stage.writes()).map(({ message }) => message.number)).to.deep.equal([2, 3, 4]);
  });

  it('retries a write after a short delay if the server is overloaded', async () => {
    const client = stage.client();
    void client.put('a', '1');
    const [write] = await stage.writes();
    stage.host.answer(write!, { type: 'refused' });
    expect(await stage.writes(60)).to.have.length(1);
  });

  it('times out an unacknowledged write, but still adds a late acknowledgement to its session', async () => {
    const client = stage.client('0', { timeoutMs: 100 });
    const late = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    await stage.host.pass(200);
    expect(late.outcome).to.equal('SYNOD_TIMEOUT');
    await stage.written(write!, clockOf(0, 1));
    void client.get('a');
    expect((await stage.reads())[0]?.message.past).to.deep.equal([[0, 1, 1]]);
  });

  it('times out an unanswered read and continues with later calls', async () => {
    const client = stage.client('0', { timeoutMs: 100 });
    const late = watch(client.get('a'));
    await stage.host.pass(200);
    expect(late.outcome).to.equal('SYNOD_TIMEOUT');
    const put = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    await stage.written(write!, clockOf(0, 1));
    expect(put.outcome).to.equal(undefined);
  });

  it('leaves an unresponsive server once its pending calls have timed out', async () => {
    for (const attaches of [true, false]) {
      stage.attaches = attaches;
      const client = stage.client('0', { timeoutMs: 100 });
      const late = watch(client.put('a', '1'));
      const moved = watch(client.moveTo(1));
      await stage.arrivals();
      await stage.host.pass(50);
      expect(moved.outcome).to.equal('waits');
      await stage.host.pass(200);
      expect([late.outcome, moved.outcome, client.node]).to.deep.equal(['SYNOD_TIMEOUT', undefined, 1]);
    }
  });

  it('reports the error code of a rejected write and continues with the next sequence number', async () => {
    const client = stage.client();
    const refused = watch(client.put('a', '1'));
    const [write] = await stage.writes();
    const { attachment, number } = write!.message;
    const code = 'SYNOD_BAD_OPERATION';
    await stage.answer(write!, { type: 'writeRefused', attachment, number, code, message: 'no' });
    expect(refused.outcome).to.equal(code);
    void client.put('b', '2');
    expect((await stage.writes()).map(({ message }) => message.number)).to.deep.equal([2]);
  });

  it('rejects invalid keys and values, and calls beyond inFlightMax', async () => {
    const client = stage.client('0', { inFlightMax: 2 });
    const outcomes = [
      watch(client.put('k'.repeat(10_000), '')),
      watch(client.put('k', 'v'.repeat(1024 * 1024))),
      watch(client.put('k', Symbol('no data') as never)),
    ];
    await stage.host.pass(1);
    expect(outcomes.map(({ outcome }) => outcome)).to.deep.equal([
      'SYNOD_KEY_TOO_LARGE',
      'SYNOD_VALUE_TOO_LARGE',
      'SYNOD_BAD_OPERATION',
    ]);
    expect(client.inFlight).to.equal(0);
    void client.put('a', '1');
    void client.put('b', '2');
    const refused = watch(client.put('c', '3'));
    await stage.host.pass(1);
    expect(refused.outcome).to.equal('SYNOD_OVERLOADED');
  });

  it('splits large writes across messages, and sends each value as it was at call time', async () => {
    const client = stage.client();
    const value = new Uint8Array(60_000);
    for (let key = 0; key < 5; key++) void client.put(`${key}`, value);
    value.fill(1);
    const writes = await stage.writes();
    expect(writes.map(({ message }) => message.number)).to.deep.equal([1, 2]);
    const ones = writes.flatMap(({ message }) => [...message.operations].filter((byte) => byte === 1));
    expect(ones.length).to.be.lessThan(100);
  });

  it('fails pending and later calls with SYNOD_CLOSED when it is closed', async () => {
    const client = stage.client();
    const outcomes = [watch(client.put('a', '1')), watch(client.get('a')), watch(client.put('b', '2'))];
    await stage.host.pass(1);
    const idle = watch(client.idle());
    await client[Symbol.asyncDispose]();
    outcomes.push(watch(client.get('a')), watch(client.moveTo(1)));
    await stage.host.pass(1);
    expect(outcomes.map(({ outcome }) => outcome)).to.deep.equal(Array(5).fill('SYNOD_CLOSED'));
    expect(idle.outcome).to.equal(undefined);
  });
});
