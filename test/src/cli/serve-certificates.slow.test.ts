import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { connectCluster } from 'synod';
import { freeAddress } from '../../../actors/hosts/processes/free-address.ts';
import { credentialsOf, writeCredentials } from '../../certificate-files.ts';
import { WAIT_MS_MAX } from '../../timeouts.ts';
import { ended, Workplace } from './synod-process.ts';

describe('synod serve with certificates', () => {
  const serveIn = (workplace: Workplace, address: string, tls: string): string[] => [
    ...['serve', '--node', '0', '--members', `0=${address}`],
    ...['--data', join(workplace.path, 'data'), '--tls', tls],
  ];

  it('logs the code of an expired certificate, and serves once the files are renewed', async () => {
    using workplace = new Workplace();
    const address = await freeAddress();
    const tls = writeCredentials(join(workplace.path, 'tls'), credentialsOf('expired'));
    const node = workplace.start(serveIn(workplace, address, tls));
    const output = ended(node);
    try {
      for (let log = ''; !log.includes('(SYNOD_CERTIFICATE_EXPIRED)');)
        log += await once(node.stdout!, 'data');
      const options = { members: [address], tls: credentialsOf('client'), timeoutMs: WAIT_MS_MAX };
      const warnings: Error[] = [];
      await using cluster = await connectCluster({
        ...options,
        onWarning: (warning) => {
          warnings.push(warning);
          writeCredentials(tls, credentialsOf('node'));
        },
      });
      expect(warnings[0]).to.have.property('code', 'SYNOD_CERTIFICATE_EXPIRED');
      expect(cluster.nodes).to.deep.equal([0]);
    } finally {
      node.kill('SIGKILL');
      await output;
    }
  });

  it('exits with status 2 if the private key does not match the certificate', async () => {
    using workplace = new Workplace();
    const files = { ...credentialsOf('node'), key: credentialsOf('client').key };
    const tls = writeCredentials(join(workplace.path, 'tls'), files);
    const { status, stderr } = await workplace.run(serveIn(workplace, await freeAddress(), tls));
    expect(stderr).to.contain('(SYNOD_CERTIFICATE_KEY_MISMATCH)');
    expect(status).to.equal(2);
  });
});
