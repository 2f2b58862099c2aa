import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect } from 'chai';
import { Command } from 'commander';
import { withConfigFile } from '../../../src/cli/config-file.ts';
import { memberList, withNetworkOptions } from '../../../src/cli/network-arguments.ts';
import { Workplace } from './synod-process.ts';

describe('--config', () => {
  let workplace: Workplace;
  beforeEach(() => {
    workplace = new Workplace();
  });
  afterEach(() => workplace[Symbol.dispose]());

  /**
   * Parses a config file and flags with a subset of the options of `synod serve`, and returns the option
   * values.
   */
  function parse(config: string | Buffer, ...flags: readonly string[]): Record<string, unknown> {
    const command = new Command()
      .exitOverride()
      .requiredOption('--members <list>', '', memberList)
      .requiredOption('--data <folder>')
      .option('--listen-metrics <address>')
      .option('--join', '', false);
    withConfigFile(withNetworkOptions(command), ['data', 'tls']);
    const file = join(workplace.path, 'synod.json');
    writeFileSync(file, config);
    return command.parse([...flags, '--config', file], { from: 'user' }).opts();
  }

  it('supplies flags, including required ones, and resolves paths relative to the file', () => {
    const options = parse(
      '{ "members": { "0": "host0:7400", "1": "host1:7400" }, "data": "node", "join": true }',
    );
    expect(options.members).to.deep.equal({ 0: 'host0:7400', 1: 'host1:7400' });
    expect(options.data).to.equal(join(workplace.path, 'node'));
    expect(options.join).to.equal(true);
  });

  it('lets command-line flags override the file', () => {
    const options = parse('{ "members": "0=host0:7400", "data": "node", "cluster": "a" }', '--data', 'here');
    expect(options).to.include({ data: 'here', cluster: 'a' });
  });

  it('allows comments in the file', () => {
    const config =
      '{\n  // Where its data is.\n  "data": "/node",\n  "members": "0=host0:7400", /* alone */\n}';
    expect(parse(config).data).to.equal(resolve(workplace.path, '/node'));
  });

  it('accepts arrays and numbers for flags that take lists and ports', () => {
    const options = parse('{ "members": [0, 1], "data": "node", "nats": ["a", "b"], "listenMetrics": 9400 }');
    expect(options).to.deep.include({ members: [0, 1], nats: 'a,b', listenMetrics: '9400' });
  });

  const WINDOWS = '{\r\n"members": "0=host0:7400",\r\n"data": "Größe"\r\n}';
  for (const encoding of ['utf8', 'utf16le'] as const)
    it(`reads a ${encoding} file with a byte order mark`, () => {
      expect(parse(Buffer.from(`\ufeff${WINDOWS}`, encoding)).data).to.equal(join(workplace.path, 'Größe'));
    });

  it('rejects a Windows-1252 file and reports the line', () => {
    expect(() => parse(Buffer.from(WINDOWS, 'latin1'))).to.throw('synod.json:3: this line is not UTF-8');
  });

  it('still rejects a duplicate member on the command line', () => {
    const config = '{ "members": [0], "data": "node" }';
    expect(() => parse(config, '--members', '0=a:1,1=b:1,1=c:1')).to.throw('--members lists node 1 twice');
  });

  const invalidConfigs = [
    ['a repeated key', '{ "data": "a",\n"data": "b" }', 'line 2 repeats the key data'],
    ['a repeated member', '{ "members": { "0": "a:1", "0": "b:1" } }', 'repeats the key members.0'],
    ['a member in two spellings', '{ "members": { "1": "a:1", "01": "b:1" } }', 'lists node 1 twice'],
    ['a repeated number in an array', '{ "members": [0, 1, 1] }', 'lists node 1 twice'],
    ['an empty path', '{ "data": "" }', 'data: '],
    ['an object as a path', '{ "tls": { "ca": "ca.pem" } }', 'tls: '],
    ['an array as a path', '{ "data": ["a"] }', 'data: '],
    ['a number as a path', '{ "data": 1 }', 'data: '],
    ['an object as a name', '{ "cluster": {} }', 'cluster: '],
    ['an array as an address', '{ "members": { "0": ["a:1"] } }', 'members: '],
    ['null', '{ "cluster": null }', 'cluster: '],
    ['a __proto__ key', '{ "__proto__": { "join": true } }', '__proto__: unknown option'],
    ['a misspelt key', '{ "memebrs": "0=host0:7400" }', 'did you mean members?'],
    ['a value that the flag rejects', '{ "members": "host0" }', 'members: --members must have the form'],
    ['a value of the wrong type', '{ "join": "yes" }', 'join'],
    ['invalid JSON', '{\n  members\n}', 'line 2 is not JSON'],
  ] as const;
  for (const [what, config, reason] of invalidConfigs)
    it(`rejects a file with ${what}`, () => {
      expect(() => parse(config))
        .to.throw(reason)
        .with.property('message')
        .that.contains('synod.json: ');
    });
});
