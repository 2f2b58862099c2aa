import fs, { chmodSync, chownSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect } from 'chai';
import { freeAddress } from '../../../../actors/hosts/processes/free-address.ts';
import { transportOf } from '../../../../src/cluster/network/network-options.ts';
import { freshSecret, ownerSecret } from '../../../../src/cluster/network/secret.ts';
import { connectCluster, joinCluster } from '../../../../src/index.ts';
import { credentialsOf } from '../../../certificate-files.ts';
import { rejectionOf, thrownBy } from '../../../errors.ts';
import { needs } from '../../../requirements.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';

const QUIET = { onWarning(): void {}, onNodeEnded(): void {} };
const VARIABLES = ['HOME', 'USERPROFILE', 'SYNOD_SECRET'];

describe('the secret of a user', () => {
  const folder = useTemporaryFolder();
  const file = (): string => join(folder(), '.synod-secret');
  const setHome = (path: string) => Object.assign(process.env, { HOME: path, USERPROFILE: path });
  let saved: NodeJS.ProcessEnv;

  beforeEach(() => {
    saved = { ...process.env };
    setHome(folder());
    delete process.env.SYNOD_SECRET;
  });
  afterEach(() => {
    for (const name of VARIABLES) {
      if (saved[name] === undefined) delete process.env[name];
      else process.env[name] = saved[name];
    }
  });

  function expectRefusal(problem: string): void {
    const { code, message } = thrownBy(ownerSecret);
    expect(code).to.equal('SYNOD_NO_SECRET');
    expect(message).to.include(problem).and.include('set the environment variable SYNOD_SECRET');
  }

  it('is set for all tests, so that none writes to the home folder', () => {
    expect(saved.SYNOD_SECRET).to.be.a('string');
  });

  it('is created once in the home folder, for its owner alone', () => {
    const secret = ownerSecret();
    expect(secret).to.match(/^[0-9a-f]{64}$/);
    expect(ownerSecret()).to.equal(secret);
    expect(readdirSync(folder())).to.deep.equal(['.synod-secret']);
    if (process.platform !== 'win32') expect(statSync(file()).mode & 0o777).to.equal(0o600);
  });

  it('is that of another process which creates the file at the same time', () => {
    const winner = freshSecret();
    const { linkSync } = fs;
    fs.linkSync = (draft, path) => {
      writeFileSync(path, winner, { mode: 0o600 });
      linkSync(draft, path);
    };
    syncBuiltinESMExports();
    try {
      expect(ownerSecret()).to.equal(winner);
    } finally {
      fs.linkSync = linkSync;
      syncBuiltinESMExports();
    }
    expect(readdirSync(folder())).to.deep.equal(['.synod-secret']);
  });

  it('comes from the environment variable if that is set, and then needs no file', () => {
    process.env.SYNOD_SECRET = freshSecret();
    expect(ownerSecret()).to.equal(process.env.SYNOD_SECRET);
    expect(readdirSync(folder())).to.deep.equal([]);
  });

  it('is not needed with certificates or insecure', () => {
    for (const options of [{ insecure: true }, { tls: credentialsOf('node') }])
      expect(transportOf(options, ['127.0.0.1:7400'])).not.to.have.property('secret');
    expect(readdirSync(folder())).to.deep.equal([]);
  });

  it('must not be short', () => {
    writeFileSync(file(), '', { mode: 0o600 });
    expectRefusal('has fewer than 32 characters');
    process.env.SYNOD_SECRET = 'short';
    expectRefusal('too short');
  });

  it('is rejected if other users can read it', function () {
    needs(this, 'POSIX permissions', process.platform !== 'win32');
    ownerSecret();
    chmodSync(file(), 0o640);
    expectRefusal('other users have access');
  });

  it('is rejected if another user owns it', () => {
    // Any other user cannot even open such a file.
    if (process.geteuid?.() !== 0) return;
    ownerSecret();
    chownSync(file(), 65_534, 65_534);
    expectRefusal('belongs to another user');
  });

  it('names the remedy if there is no home folder', () => {
    setHome(join(folder(), 'missing'));
    expectRefusal('cannot be read or created');
  });

  it('admits its owner to a cluster on loopback, and tells another user what to do', async () => {
    const options = { ...QUIET, protocol: 'eventual', members: { 0: await freeAddress() } } as const;
    await using _node = await joinCluster({ ...options, node: 0, dataDir: join(folder(), 'data') });
    const secret = readFileSync(file(), 'utf8');
    process.env.SYNOD_SECRET = freshSecret();
    // On a busy machine, the short limit can pass before the first response.
    await until(async () => {
      const { code } = await rejectionOf(connectCluster({ ...options, timeoutMs: 300 }));
      return code === 'SYNOD_SECRET_MISMATCH';
    });
    process.env.SYNOD_SECRET = secret;
    await using cluster = await connectCluster({ ...options, ...PATIENT });
    expect(cluster.isUp(0)).to.equal(true);
  });
});
