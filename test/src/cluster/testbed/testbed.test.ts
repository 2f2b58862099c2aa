import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { listenAddressFor } from '../../../../src/cluster/testbed/addresses.ts';
import { digestsOf } from '../../../../src/cluster/testbed/file-digests.ts';
import { inheritedOptions } from '../../../../src/cluster/testbed/login.ts';
import { testbedOf } from '../../../../src/cluster/testbed/testbed.ts';
import { credentialsOf, writeCredentials } from '../../../certificate-files.ts';
import fc from '../../../fast-check.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';

describe('the options of a testbed', () => {
  const folder = useTemporaryFolder();
  let tls: string;
  beforeEach(() => {
    tls = writeCredentials(folder(), credentialsOf('client'));
  });

  it('give each host a login and a first port', () => {
    expect(testbedOf({ on: 'host0, ann@host1:7500,[2001:db8::1]:80', tls })?.hosts).to.deep.equal([
      { name: 'host0', login: 'host0', firstPort: 7400 },
      { name: 'host1', login: 'ann@host1', firstPort: 7500 },
      { name: '2001:db8::1', login: '2001:db8::1', firstPort: 80 },
    ]);
  });

  it('accept a user name with a domain', () => {
    expect(testbedOf({ on: 'ann@example.org@host1:7500', tls })?.hosts).to.deep.equal([
      { name: 'host1', login: 'ann@example.org@host1', firstPort: 7500 },
    ]);
  });

  for (const on of [
    '-oProxyCommand=x',
    'a,,b',
    'a;b',
    '$(a)',
    '-l@a',
    'ann@-a',
    'ann@@a',
    'a:0',
    'a:65536',
    'a b',
    'a\nb',
  ])
    it(`reject the hosts ${JSON.stringify(on)}`, () => {
      expect(() => testbedOf({ on, tls }, '--')).to.throw('--on: expected a list of hosts');
    });

  it('accept no host that a command could read as an option or as shell code', async () => {
    const characters = fc.constantFrom(...'a1-_.@:[]% \n;$`\'"\\/=*');
    await fc.assert(
      fc.property(fc.string({ unit: characters, maxLength: 6 }), (host) => {
        let login: string;
        try {
          login = testbedOf({ on: [host], tls })!.hosts[0]!.login;
        } catch {
          return;
        }
        expect(login).to.match(/^[\w:][\w.@:-]*$/);
      }),
      { numRuns: 2000 },
    );
  });

  it('split the login command as a shell does, without expanding it', () => {
    const via = `ssh -i 'my key' -o "User $USER" a\\ b`;
    expect(testbedOf({ on: 'a', via, tls })?.via).to.deep.equal([
      'ssh',
      '-i',
      'my key',
      '-o',
      'User $USER',
      'a b',
    ]);
    expect(() => testbedOf({ on: 'a', via: "ssh 'key", tls })).to.throw('with all its quotes closed');
  });

  it('require certificates for another machine, and hosts for the other options', () => {
    expect(() => testbedOf({ on: 'host0' }, '--')).to.throw(
      'host0:7400 is not on this machine, or --insecure',
    );
    expect(() => testbedOf({ via: 'ssh' }, '--')).to.throw('--via requires --on');
    expect(testbedOf({ on: 'localhost' })?.via).to.deep.equal(['ssh']);
  });
});

describe('the files that the master compares', () => {
  const folder = useTemporaryFolder();

  it('include those that a module imports, in any kind of quotes', () => {
    const main = join(folder(), 'main.js');
    writeFileSync(main, `import './a.js'; require("./b"); await import(\`./c.js\`);`);
    for (const name of ['a.js', 'b.js', 'c.js', 'unused.js']) writeFileSync(join(folder(), name), '');
    const files = Object.keys(digestsOf([pathToFileURL(main).href])).map((file) => basename(file));
    expect(files).to.have.members(['main.js', 'a.js', 'b.js', 'c.js']);
  });
});

describe('a node of a testbed', () => {
  it('listens on all interfaces only with certificates', () => {
    expect(listenAddressFor('host0:7400', true)).to.be.oneOf(['[::]:7400', '0.0.0.0:7400']);
    expect(listenAddressFor('192.0.2.1:7400', false)).to.equal('192.0.2.1:7400');
    expect(listenAddressFor('localhost:7400', true)).to.equal('localhost:7400');
  });

  it("inherits the master's loader, but neither its code nor its debugger", () => {
    const options = ['--import', 'tsx', '--inspect=9229', '-e', 'run()', '--no-warnings'];
    expect(inheritedOptions(options)).to.deep.equal(['--import', 'tsx', '--no-warnings']);
  });
});
