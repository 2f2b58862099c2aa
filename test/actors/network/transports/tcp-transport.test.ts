import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { connect as connectPlain } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { expect } from 'chai';
import type { Clock } from '../../../../actors/core/world.ts';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { parseAddress } from '../../../../actors/network/tls/credentials.ts';
import {
  listenAt,
  type TcpSettings,
  TcpTransport,
} from '../../../../actors/network/transports/tcp-transport.ts';
import { realClock } from '../../../../actors/platform/real-time.ts';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { loadCertificates } from '../../../../src/cluster/network/certificates.ts';
import { credentialsOf, writeCredentials } from '../../../certificate-files.ts';
import { needs } from '../../../requirements.ts';
import { until } from '../../../until.ts';

interface Side {
  readonly transport: TcpTransport;
  readonly warnings: SynodError[];
}

interface Listening extends Side {
  readonly address: string;
  /** The data that the accepted connections have received. */
  readonly received: string[];
}

/** A frame with one byte. */
const PING = Buffer.from('\0\0\0\x01x');

/** Runs every timer a thousand times sooner. */
const FAST_CLOCK: Clock = { ...realClock, after: (ms, run, ref) => realClock.after(ms / 1000, run, ref) };

const tls = (name: string, authorities?: readonly string[]): TcpSettings => ({
  credentials: credentialsOf(name, authorities),
});
const codesOf = ({ warnings }: Side): string[] => warnings.map(({ code }) => code);
const closed = (socket: Duplex): Promise<void> => new Promise((resolve) => socket.once('close', resolve));

describe('direct connections', () => {
  const open: TcpTransport[] = [];
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'synod-test-'));
  });
  afterEach(() => {
    for (const transport of open.splice(0)) transport.close();
    rmSync(folder, { recursive: true, force: true });
  });

  function side(settings: TcpSettings, clock: Clock = realClock): Side {
    const warnings: SynodError[] = [];
    const transport = new TcpTransport(settings, clock, (error) => warnings.push(error as SynodError));
    open.push(transport);
    return { transport, warnings };
  }

  /** Echoes the first bytes of each connection. */
  async function listening(settings: TcpSettings, clock?: Clock): Promise<Listening> {
    const listener = { ...side(settings, clock), address: await freeAddress(), received: [] as string[] };
    await listener.transport.listen(listener.address, {
      accept: (socket) =>
        socket.once('data', (bytes: Buffer) => {
          if (socket.destroyed) return;
          listener.received.push(String(bytes));
          socket.end(bytes);
        }),
    });
    return listener;
  }

  /** Returns whether the listener has echoed a frame. */
  async function reaches({ transport }: Side, { address }: { readonly address: string }): Promise<boolean> {
    let isEchoed = false;
    const socket = transport.dial(address, '1', () => socket.write(PING))!;
    socket.on('error', () => {});
    socket.on('data', (bytes: Buffer) => {
      isEchoed ||= bytes.equals(PING);
    });
    await closed(socket);
    return isEchoed;
  }

  const FAULTS: readonly (readonly [
    what: string,
    listener: TcpSettings,
    dialer: TcpSettings,
    code: string,
  ])[] = [
    ["the listener's certificate has expired", tls('expired'), tls('client'), 'CERTIFICATE_EXPIRED'],
    ["the dialer's certificate has expired", tls('node'), tls('expired'), 'CERTIFICATE_EXPIRED'],
    [
      "the listener's certificate is not valid yet",
      tls('future'),
      tls('client'),
      'CERTIFICATE_NOT_YET_VALID',
    ],
    ["the dialer's certificate is not valid yet", tls('node'), tls('future'), 'CERTIFICATE_NOT_YET_VALID'],
    ['the certificate is for another host', tls('only-name'), tls('client'), 'CERTIFICATE_WRONG_NAME'],
    ["the listener's authority is unknown", tls('stranger'), tls('client'), 'CERTIFICATE_UNKNOWN_AUTHORITY'],
    ["the dialer's authority is unknown", tls('node'), tls('stranger'), 'CERTIFICATE_UNKNOWN_AUTHORITY'],
    ["the listener has a client's certificate", tls('client'), tls('client'), 'CERTIFICATE_WRONG_USAGE'],
    ['only the listener uses TLS', tls('node'), {}, 'TLS_MISMATCH'],
    ['only the dialer uses TLS', {}, tls('client'), 'TLS_MISMATCH'],
  ];
  for (const [what, ofListener, ofDialer, code] of FAULTS)
    it(`warn once on both sides when ${what}`, async () => {
      const listener = await listening(ofListener);
      // A listener also checks its own dates when it starts.
      listener.warnings.length = 0;
      const dialer = side(ofDialer);
      for (let attempt = 0; attempt < 3; attempt++) expect(await reaches(dialer, listener)).to.equal(false);
      await until(() => listener.warnings.length > 0);
      expect(codesOf(dialer)).to.deep.equal([`SYNOD_${code}`]);
      expect(codesOf(listener)).to.deep.equal([`SYNOD_${code}`]);
      expect(listener.received).to.deep.equal([]);
    });

  it('report whose certificate has expired, and when', async () => {
    const listener = await listening(tls('node'));
    const dialer = side(tls('expired'));
    await reaches(dialer, listener);
    expect(listener.warnings[0]!.message).to.match(
      /of the peer at 127.0.0.1 has expired .*"node".* 2021 GMT/,
    );
    expect(dialer.warnings[0]!.message).to.contain('the certificate of this process has expired');
  });

  it('report an expired certificate authority as the cause', async () => {
    const listener = await listening(tls('node', ['expired-ca']));
    await reaches(side(tls('orphan')), listener);
    expect(listener.warnings[0]!.message).to.contain('the CA certificate in tls.ca has expired');
    expect(listener.warnings[1]!.message).to.match(/has expired .*an authority in its chain/);
  });

  it('deliver no data from a listener whose certificate is rejected', async () => {
    const address = await freeAddress();
    const impostor = createServer(credentialsOf('stranger'), (socket) => socket.resume().end(PING));
    await listenAt(impostor, address);
    const isReached = await reaches(side(tls('client')), { address });
    impostor.close();
    expect(isReached).to.equal(false);
  });

  /** Connects without the transport, sends a frame, and returns the TLS session. */
  async function visit({ address }: Listening, options: ConnectionOptions): Promise<Buffer | undefined> {
    let session: Buffer | undefined;
    const socket = connect({ ...parseAddress(address), ca: credentialsOf('node').ca, ...options });
    socket.on('session', (ticket) => {
      session = ticket;
    });
    socket.on('error', () => {});
    socket.resume().write(PING);
    await closed(socket);
    return session;
  }

  it('reject a peer without a certificate, even if it resumes its session', async () => {
    const listener = await listening(tls('node'));
    const session = await visit(listener, {});
    expect(session).not.to.equal(undefined);
    await visit(listener, { session });
    expect(listener.received).to.deep.equal([]);
    expect(codesOf(listener)).to.deep.equal(['SYNOD_CERTIFICATE_MISSING']);
  });

  it('reject a peer of an unknown authority, even if it resumes its session', async () => {
    const listener = await listening(tls('node'));
    const stranger = credentialsOf('stranger');
    await visit(listener, { ...stranger, session: await visit(listener, stranger) });
    expect(listener.received).to.deep.equal([]);
  });

  it('warn about a peer that does not support TLS 1.3', async () => {
    const listener = await listening(tls('node'));
    await visit(listener, { ...credentialsOf('client'), maxVersion: 'TLSv1.2' });
    await until(() => listener.warnings.length > 0);
    expect(codesOf(listener)).to.deep.equal(['SYNOD_TLS_MISMATCH']);
  });

  it('are closed without a warning if the peer sends nothing', async () => {
    const listener = await listening(tls('node'), FAST_CLOCK);
    await once(connectPlain(parseAddress(listener.address)!).resume(), 'close');
    expect(listener.warnings).to.deep.equal([]);
  });

  describe('with certificates in a folder', () => {
    const inFolder = (name: string): TcpSettings =>
      loadCertificates(writeCredentials(folder, credentialsOf(name)), ['ca', 'cert', 'key']);

    it("use the listener's renewed certificate", async () => {
      const listener = await listening(inFolder('expired'));
      expect(codesOf(listener)).to.deep.equal(['SYNOD_CERTIFICATE_EXPIRED']);
      const dialer = side(tls('client'));
      expect(await reaches(dialer, listener)).to.equal(false);
      writeCredentials(folder, credentialsOf('node'));
      expect(await reaches(dialer, listener)).to.equal(true);
    });

    it("use the dialer's renewed certificate", async () => {
      const listener = await listening(tls('node'));
      const dialer = side(inFolder('expired'));
      expect(await reaches(dialer, listener)).to.equal(false);
      writeCredentials(folder, credentialsOf('client'));
      expect(await reaches(dialer, listener)).to.equal(true);
    });

    it('trust an authority that is added to ca.pem, until it is removed', async () => {
      const listener = await listening(inFolder('node'));
      const dialer = side(tls('stranger'));
      writeCredentials(folder, credentialsOf('node', ['ca', 'other-ca']));
      expect(await reaches(dialer, listener)).to.equal(true);
      writeCredentials(folder, credentialsOf('node'));
      expect(await reaches(dialer, listener)).to.equal(false);
    });

    it('adopt a ca.pem that has an expired authority beside the valid ones', async () => {
      const listener = await listening(inFolder('node'));
      writeCredentials(folder, credentialsOf('node', ['expired-ca', 'ca', 'other-ca']));
      expect(await reaches(side(tls('stranger')), listener)).to.equal(true);
      expect(listener.warnings).to.deep.equal([]);
    });

    it('follow a symbolic link that is swapped, as in a Kubernetes secret volume', async function () {
      needs(this, 'a POSIX system', process.platform !== 'win32');
      writeCredentials(join(folder, '..1'), credentialsOf('expired'));
      symlinkSync('..1', join(folder, '..data'));
      for (const file of ['ca.pem', 'cert.pem', 'key.pem']) symlinkSync(`..data/${file}`, join(folder, file));
      const listener = await listening(loadCertificates(folder, ['ca', 'cert', 'key']));
      writeCredentials(join(folder, '..2'), credentialsOf('node'));
      symlinkSync('..2', join(folder, '..new'));
      renameSync(join(folder, '..new'), join(folder, '..data'));
      rmSync(join(folder, '..1'), { recursive: true });
      expect(await reaches(side(tls('client')), listener)).to.equal(true);
    });

    const { ca, cert } = credentialsOf('only-ip', ['other-ca', 'ca']);
    const RENEWALS: readonly (readonly [what: string, change: () => unknown, code: string])[] = [
      ['only cert.pem is renewed', () => writeCredentials(folder, { cert }), 'KEY_MISMATCH'],
      [
        'cert.pem is half written',
        () => writeCredentials(folder, { cert: cert.slice(0, 200) }),
        'UNREADABLE',
      ],
      ['ca.pem is half written', () => writeCredentials(folder, { ca: ca.slice(0, -200) }), 'UNREADABLE'],
      ['ca.pem is empty', () => writeCredentials(folder, { ca: '' }), 'UNREADABLE'],
      [
        'ca.pem has expired',
        () => writeCredentials(folder, credentialsOf('node', ['expired-ca'])),
        'EXPIRED',
      ],
      [
        'the authority of the new certificate has expired',
        () => writeCredentials(folder, credentialsOf('orphan', ['ca', 'expired-ca'])),
        'EXPIRED',
      ],
      ['key.pem is missing', () => rmSync(join(folder, 'key.pem')), 'UNREADABLE'],
      [
        'the new certificate is not valid yet',
        () => writeCredentials(folder, credentialsOf('future')),
        'NOT_YET_VALID',
      ],
    ];
    for (const [what, change, code] of RENEWALS)
      it(`keep the previous certificate and warn once while ${what}`, async () => {
        const listener = await listening(inFolder('node'));
        const dialer = side(tls('client'));
        change();
        for (let attempt = 0; attempt < 2; attempt++) expect(await reaches(dialer, listener)).to.equal(true);
        expect(codesOf(listener)).to.deep.equal([`SYNOD_CERTIFICATE_${code}`]);
      });

    it('warn about a failed renewal before any peer connects', async () => {
      const listener = await listening(inFolder('node'), FAST_CLOCK);
      writeCredentials(folder, { cert });
      await until(() => listener.warnings.length > 0);
      expect(listener.warnings[0]!.message).to.contain(
        `cert.pem in ${folder} does not match the private key`,
      );
    });
  });
});
