import { generateKeyPairSync } from 'node:crypto';
import { expect } from 'chai';
import { connectCluster, nats } from 'synod';
import type { Credentials } from '../../../../actors/network/tls/credentials.ts';
import { certificatePath, credentialsOf, writeCredentials } from '../../../certificate-files.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

describe('the tls option', () => {
  const folder = useTemporaryFolder();
  const client = credentialsOf('client');
  const { privateKey } = generateKeyPairSync('ed25519');
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const encrypted = String(privateKey.export({ ...pem, cipher: 'aes-128-cbc', passphrase: 'example' }));
  const FAULTS: readonly (readonly [what: string, changes: Partial<Credentials>, code: string])[] = [
    ['the key of another certificate', { key: credentialsOf('node').key }, 'KEY_MISMATCH'],
    ['a key of another algorithm', { key: String(privateKey.export(pem)) }, 'KEY_MISMATCH'],
    ['a key with a passphrase', { key: encrypted }, 'UNREADABLE'],
    ['a path instead of PEM', { ca: certificatePath('ca.pem') }, 'UNREADABLE'],
  ];
  for (const [what, changes, code] of FAULTS)
    it(`is rejected with ${what}, before any connection is made`, async () => {
      const tls = { ...client, ...changes };
      const error = await connectCluster({ members: ['127.0.0.1:0'], tls }).catch((error: unknown) => error);
      expect(error).to.have.property('code', `SYNOD_CERTIFICATE_${code}`);
      expect(() => nats({ servers: '127.0.0.1', tls }))
        .to.throw()
        .with.property('code', `SYNOD_CERTIFICATE_${code}`);
    });

  it('is rejected if it has a certificate but no key', () => {
    expect(() => nats({ servers: '127.0.0.1', tls: { cert: client.cert } })).to.throw('but no key');
  });

  it('needs no authority in the folder for NATS if that has a client certificate', () => {
    const open = () => nats({ servers: '127.0.0.1', tls: folder() });
    expect(open).to.throw('ca.pem in');
    const { cert, key } = client;
    writeCredentials(folder(), { cert, key });
    expect(open()).to.have.deep.property('tls', { cert, key });
  });

  it('is rejected if its folder is missing a file, and the error names the file', async () => {
    const options = { members: ['127.0.0.1:0'], tls: certificatePath('') };
    const error = await connectCluster(options).catch((error: unknown) => error);
    expect(error).to.have.property('code', 'SYNOD_BAD_OPTION');
    expect(error).to.have.property('message').that.contains('cert.pem in');
  });
});
