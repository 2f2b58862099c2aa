import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect } from 'chai';
import { CLIENTS } from '../../../actors/core/host.ts';
import { seededRandom } from '../../../actors/core/world.ts';
import { pack, unpack } from '../../../actors/encoding/codec.ts';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { Dialer } from '../../../actors/network/dialer.ts';
import { ANY_NODE, type Hello } from '../../../actors/network/handshake.ts';
import { Listener } from '../../../actors/network/listener.ts';
import { DialerProof, ListenerProof } from '../../../actors/network/secret-proof.ts';
import { parseAddress } from '../../../actors/network/tls/credentials.ts';
import { TcpTransport } from '../../../actors/network/transports/tcp-transport.ts';
import { WIRE_VERSION } from '../../../actors/network/wire.ts';
import { realClock } from '../../../actors/platform/real-time.ts';
import type { CodedError } from '../../errors.ts';
import { until } from '../../until.ts';

const SECRET = 'the secret of the owner';
const HELLO: Hello = { synod: 'hello', cluster: 'test', from: CLIENTS, to: ANY_NODE };
const LOCAL = '127.0.0.1:7400';

describe('the proof of a secret', () => {
  /** Runs the exchange up to the dialer's proof. */
  function begin(reached = LOCAL, announced = LOCAL) {
    const dialer = new DialerProof(SECRET, HELLO, reached);
    const listener = new ListenerProof(SECRET, dialer.hello, { local: LOCAL, announced });
    const { reply: proof } = dialer.receive(listener.challenge) as { readonly reply: Uint8Array };
    return { dialer, listener, proof };
  }

  it("rejects the dialer's own proof as that of the listener", () => {
    const { dialer, proof } = begin();
    expect(dialer.receive(proof)).to.deep.equal({ kind: 'failed', fault: 'unproven' });
  });

  it('rejects the recorded proofs of another connection', () => {
    const { dialer, listener, proof } = begin();
    const { reply } = listener.receive(proof) as { readonly reply: Uint8Array };
    expect(dialer.receive(reply).kind).to.equal('proven');
    const nextListener = new ListenerProof(SECRET, dialer.hello, { local: LOCAL, announced: LOCAL });
    expect(nextListener.receive(proof).kind).to.equal('failed');
    const nextDialer = new DialerProof(SECRET, HELLO, LOCAL);
    nextDialer.receive(listener.challenge);
    expect(nextDialer.receive(reply).kind).to.equal('failed');
  });

  it('rejects a proof whose address was replaced', () => {
    const { listener, proof } = begin('127.0.0.1:7401');
    expect(listener.receive(pack({ ...(unpack(proof) as object), reached: LOCAL })).kind).to.equal('failed');
  });

  it('accepts both addresses of localhost for a forwarder, but only one for the port of the node', () => {
    const outcomeOf = (reached: string, announced: string): string => {
      const { listener, proof } = begin(reached, announced);
      return listener.receive(proof).kind;
    };
    expect(outcomeOf('[::1]:7500', 'localhost:7500')).to.equal('proven');
    expect(outcomeOf(LOCAL, 'localhost:7400')).to.equal('proven');
    expect(outcomeOf('[::1]:7400', 'localhost:7400')).to.equal('failed');
  });
});

describe('a connection without certificates', () => {
  let cleanUp: DisposableStack;
  beforeEach(() => {
    cleanUp = new DisposableStack();
  });
  afterEach(() => cleanUp.dispose());

  function transportWith(secret: string | undefined): TcpTransport {
    const transport = new TcpTransport(secret === undefined ? {} : { secret }, realClock, () => {});
    return cleanUp.adopt(transport, () => transport.close());
  }

  /** Starts a listener that responds to each authenticated hello with the refusal `greeted`. */
  async function listen(secret: string | undefined, address: string, announced = address) {
    const seen = { hellos: [] as Hello[], refusals: [] as string[] };
    const listener = new Listener(realClock, transportWith(secret), {
      answer: (hello) => {
        seen.hellos.push(hello);
        return { synod: 'refusal', reason: 'greeted', isTemporary: true };
      },
      opened: () => {},
      closed: () => {},
      frame: () => {},
      refused: (_, reason) => seen.refusals.push(reason),
      warn: () => {},
    });
    cleanUp.defer(() => listener.close());
    await listener.listen(address, announced);
    return seen;
  }

  /** Makes one attempt. Resolves with the response that the dialer passes on, and with its warning. */
  function dial(
    secret: string | undefined,
    address: string,
  ): Promise<{ answer: unknown; warning: CodedError | undefined }> {
    return new Promise((resolve) => {
      let warning: Error | undefined;
      const world = { clock: realClock, random: seededRandom(1) };
      const dialer: Dialer = new Dialer(ANY_NODE, world, transportWith(secret), {
        addresses: () => [address],
        hello: () => HELLO,
        objection: () => undefined,
        failed: (answer) => {
          dialer.close();
          resolve({ answer, warning });
        },
        frame: () => {},
        up: () => {},
        updated: () => {},
        down: () => {},
        warn: (error) => {
          warning = error;
        },
      });
    });
  }

  async function serve(accept: (socket: Socket) => void): Promise<string> {
    const server = createServer((socket) => accept(closeLater(socket)));
    cleanUp.defer(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  function closeLater(socket: Socket): Socket {
    cleanUp.defer(() => void socket.destroy());
    return socket.on('error', () => {});
  }

  function forwardTo(address: string, traffic: Buffer[] = []): Promise<string> {
    return serve((near) => {
      const far = closeLater(connect(parseAddress(address)!));
      near.pipe(far).pipe(near);
      for (const socket of [near, far]) socket.on('data', (bytes: Buffer) => traffic.push(bytes));
    });
  }

  function respondWith(message: object): Promise<string> {
    const frame = pack(message);
    return serve((socket) => socket.resume().end(Buffer.concat([Buffer.of(0, 0, 0, frame.length), frame])));
  }

  const MISMATCHES = [
    ['the secrets differ', SECRET, 'another secret', 'set the environment variable SYNOD_SECRET'],
    ['only the dialer is insecure', SECRET, undefined, 'the connecting process is insecure'],
    ['only the listener is insecure', undefined, SECRET, 'the node is insecure'],
  ] as const;
  for (const [what, ofListener, ofDialer, text] of MISMATCHES)
    it(`is rejected before its hello has any effect if ${what}, and both sides say why`, async () => {
      const address = await freeAddress();
      const { hellos, refusals } = await listen(ofListener, address);
      const { warning } = await dial(ofDialer, address);
      expect(warning?.code).to.equal('SYNOD_SECRET_MISMATCH');
      expect(warning?.message).to.include(text);
      await dial(ofDialer, address);
      await until(() => refusals.length > 0);
      expect(refusals).to.have.length(1);
      expect(refusals[0]).to.include(text);
      expect(hellos).to.deep.equal([]);
    });

  it('passes through the forwarder that the node announces, which never sees the secret', async () => {
    const address = await freeAddress();
    const traffic: Buffer[] = [];
    const announced = await forwardTo(address, traffic);
    await listen(SECRET, address, announced);
    for (const dialed of [address, announced])
      expect((await dial(SECRET, dialed)).answer).to.include({ reason: 'greeted' });
    expect(String(Buffer.concat(traffic)))
      .to.include('proof')
      .and.not.include(SECRET);
  });

  it('cannot be relayed from another address', async () => {
    const address = await freeAddress();
    const { hellos } = await listen(SECRET, address);
    const { warning } = await dial(SECRET, await forwardTo(address));
    expect(warning?.message).to.include('forwarded from an address that the node does not announce');
    expect(hellos).to.deep.equal([]);
  });

  it('ignores the response of a listener that skips the proof', async () => {
    const address = await respondWith({ synod: 'refusal', reason: 'its own text', version: WIRE_VERSION });
    const { answer, warning } = await dial(SECRET, address);
    expect(answer).to.equal(undefined);
    expect(warning?.message).to.include('did not prove').and.not.include('its own text');
  });

  it('reports the version of a listener of another release', async () => {
    const address = await respondWith({ synod: 'refusal', reason: 'too new', version: WIRE_VERSION - 1 });
    expect((await dial(SECRET, address)).warning?.code).to.equal('SYNOD_OLD_RELEASE');
  });

  it('reports the version to a dialer of another release, which has no secret', async () => {
    const address = await freeAddress();
    await listen(SECRET, address);
    const hello = pack({ ...HELLO, versions: { min: WIRE_VERSION - 1, max: WIRE_VERSION - 1 } });
    const socket = closeLater(connect(parseAddress(address)!));
    socket.write(Buffer.concat([Buffer.of(0, 0, 0, hello.length), hello]));
    expect(String(Buffer.concat(await socket.toArray()))).to.include(`wire version ${WIRE_VERSION - 1}`);
  });
});
