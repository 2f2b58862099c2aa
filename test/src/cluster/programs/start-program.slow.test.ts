import { expect } from 'chai';
import { startProgram } from 'synod';
import { openInspector } from 'synod/inspector';
import { codeOf } from '../../../errors.ts';
import { moduleBeside } from '../../../files.ts';

const program = moduleBeside('../../tools/simulation/user-protocol/forgetful-register', import.meta.url);

describe('startProgram', () => {
  it('serves requests and the inspector until it is closed', async () => {
    await using cluster = await startProgram({ name: 'register', program, nodes: 1, journal: 'memory' });
    const read = () => cluster.request('0/register', { type: 'read' });
    expect((await read()).to).not.to.equal((await read()).to);
    await using inspector = await openInspector(cluster);
    expect(inspector.url).to.match(/^http:/);

    const ignored = { type: 'other' };
    expect(await codeOf(cluster.request('0/register', ignored, { timeoutMs: 1 }))).to.equal('SYNOD_TIMEOUT');
    expect(await codeOf(cluster.request('7/register', ignored))).to.equal('SYNOD_NO_SUCH_NODE');
    expect(await codeOf(cluster.request('register' as never, ignored))).to.equal('SYNOD_BAD_OPTION');
    const pending = codeOf(cluster.request('0/register', ignored));
    await cluster[Symbol.asyncDispose]();
    expect(await pending).to.equal('SYNOD_CLOSED');
  });

  it('serves the inspector through a proxy', async () => {
    await using cluster = await startProgram({ name: 'register', program, nodes: 1, journal: 'memory' });
    const proxy = new Proxy(cluster, {
      get(target, key) {
        const member = Reflect.get(target, key);
        return typeof member === 'function' ? member.bind(target) : member;
      },
    });
    await using inspector = await openInspector(proxy);
    expect(inspector.url).to.match(/^http:/);
  });
});
