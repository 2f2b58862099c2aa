import { expect } from 'chai';
import { DiskFullError } from '../../../../../actors/support/errors.ts';
import { chatGrammar } from '../../../../../src/tools/scenario/chat/chat-grammar.ts';
import { ScenarioFailedError } from '../../../../../src/tools/scenario/errors.ts';
import { parseScript } from '../../../../../src/tools/scenario/parse.ts';
import { runScript } from '../../../../../src/tools/scenario/run-script.ts';
import { FakeChatSystem } from './fake-chat-system.ts';

/** Runs a script against a fake chat system. */
async function run(...script: readonly string[]): Promise<{ printed: string[]; system: FakeChatSystem }> {
  const printed: string[] = [];
  let system: FakeChatSystem | undefined;
  const grammar = chatGrammar(async ({ servers }) => {
    system = new FakeChatSystem(servers);
    return system;
  });
  const parsed = parseScript(grammar, 'script', script.join('\n'));
  await runScript(parsed, 'script', {
    dataDir: 'nowhere',
    print: (line) => void printed.push(line),
  });
  if (system === undefined) throw new Error('the script did not start a system');
  return { printed, system };
}

describe('chat scripts', () => {
  it('sends consecutive messages in one tick, in script order', async () => {
    const { system } = await run('start 3 2', 'sendMessage 1 a', 'sendMessage 0 b', 'timeBombLeader 3');
    expect(system.calls).to.deep.equal(['settled', 'send 1 a', 'send 0 b', 'bomb 3 at 0']);
  });

  it('waits for outstanding messages once 256 are in flight', async () => {
    const messages = Array.from({ length: 257 }, () => 'sendMessage 0 again');
    const { system } = await run('start 3 1', ...messages, 'timeBombLeader 1');
    expect(system.calls.at(-1)).to.equal('bomb 1 at 256');
  });

  it('waits for earlier messages to be chosen before crashing a server', async () => {
    const { system } = await run('start 5 1', 'sendMessage 0 a', 'sendMessage 0 b', 'crashServer 0');
    expect(system.calls.at(-1)).to.equal('crash 0 at 2');
  });

  it('waits for every client to receive earlier messages before crashing a server', async () => {
    const { printed } = await run(
      'start 3 2',
      'sendMessage 0 a',
      'crashServer 0',
      'crashServer 1',
      'printChatLog 0',
      'printChatLog 1',
    );
    expect(printed).to.deep.equal(['0 0: a', '0 0: a']);
  });

  for (const fault of ['restartServer 0', 'disconnect 0 1', 'connect 0 1', 'timeBombLeader 0']) {
    it(`waits for earlier messages to be chosen before ${fault}`, async () => {
      const { system } = await run('start 3 1', 'sendMessage 0 a', fault);
      expect(system.room).to.have.length(1);
    });
  }

  it('does not wait for messages when no majority is up', async () => {
    const { printed, system } = await run(
      'start 3 1',
      'crashServer 0',
      'crashServer 1',
      'sendMessage 0 late',
      'crashServer 2',
      'allClear',
      'printChatLog 0',
    );
    expect(system.up).to.deep.equal([false, false, false]);
    expect(printed).to.deep.equal([]);
  });

  it('prints a queued message after a majority returns and allClear runs', async () => {
    const { printed } = await run(
      'start 3 1',
      'crashServer 0',
      'crashServer 1',
      'sendMessage 0 late',
      'allClear',
      'restartServer 1',
      'allClear',
      'printChatLog 0',
    );
    expect(printed).to.deep.equal(['0 0: late']);
  });

  it('leaves the requested number of slots empty for skipSlots', async () => {
    const { printed } = await run(
      'start 3 1',
      'sendMessage 0 a',
      'skipSlots 2',
      'sendMessage 0 b',
      'printChatLog 0',
    );
    expect(printed).to.deep.equal(['0 0: a', '3 0: b']);
  });

  it('skips slots in a room without clients', async () => {
    const { system } = await run('start 3 0', 'skipSlots 2');
    expect(system.room).to.deep.equal([undefined, undefined]);
  });

  it('prints values, ERR_KEY and ERR_CONN for store commands', async () => {
    const { printed } = await run(
      'start 3 1',
      'put 0 k v',
      'get 0 k',
      'delete 0 k',
      'get 0 k',
      'crashServer 0',
      'crashServer 1',
      'put 0 k v',
      'get 0 k',
      'delete 0 k',
    );
    expect(printed).to.deep.equal(['k:v', 'k:ERR_KEY', 'k:ERR_CONN', 'k:ERR_CONN', 'k:ERR_CONN']);
  });

  it('prints the chat service status followed by one line per result', async () => {
    const { printed } = await run(
      'start 3 0',
      'create anna',
      'create "two words"',
      'create anna',
      'check "two words"',
      'message "two words" anna  "hi"  there ',
      'list *',
      'fetch anna 1',
      'fetch anna 2',
      'fetch anna -1',
      'delete anna',
      'fetch anna 1',
    );
    expect(printed).to.deep.equal([
      ...['0', '0', '199', '0', '0'],
      ...['0', 'anna', 'two words'],
      ...['0', 'two words:  "hi"  there'],
      ...['1', '199', '0', '102'],
    ]);
  });

  it('deletes an account when delete has one argument and a key when it has two', async () => {
    const { printed } = await run('start 3 1', 'put 0 k v', 'create 0', 'delete 0 k', 'get 0 k', 'delete 0');
    expect(printed).to.deep.equal(['0', 'k:ERR_KEY', '0']);
  });

  it('creates one chat service client on first use and awaits each command', async () => {
    const { system } = await run(
      'start 3 1',
      'crashServer 0',
      'create anna',
      'check anna',
      'timeBombLeader 3',
    );
    expect(system.calls).to.deep.equal(['settled', 'crash 0 at 0', 'client', 'execute at 0', 'bomb 3 at 0']);
  });

  it('prints 199 without submitting when no majority is up, but still reports invalid arguments', async () => {
    const { printed, system } = await run(
      'start 3 0',
      'crashServer 0',
      'crashServer 1',
      'create anna',
      'list *',
      'fetch anna 1',
      `create ${'x'.repeat(21)}`,
      `message anna anna ${'x'.repeat(501)}`,
      'restartServer 0',
      'check anna',
    );
    expect(printed).to.deep.equal(['199', '199', '199', '101', '103', '102']);
    expect(system.calls.filter((call) => call.startsWith('execute'))).to.deep.equal([]);
  });

  it('disposes of the system when the script ends', async () => {
    const { system } = await run('start 3 1', 'sendMessage 0 a');
    expect(system.disposed).to.equal(true);
  });

  it('stops, disposes of the system and prints nothing more when aborted', async () => {
    const printed: string[] = [];
    const systems: FakeChatSystem[] = [];
    const controller = new AbortController();
    const grammar = chatGrammar(async ({ servers }) => {
      const system = new FakeChatSystem(servers);
      systems.push(system);
      setImmediate(() => controller.abort(new Error('enough')));
      return system;
    });
    const parsed = parseScript(grammar, 'script', 'start 3 1\nsleep 600000\nget 0 k');
    const running = runScript(parsed, 'script', {
      dataDir: 'nowhere',
      print: (line) => void printed.push(line),
      signal: controller.signal,
    });
    expect(await running.then(() => 'done', String)).to.equal('Error: enough');
    expect(systems.map(({ disposed }) => disposed)).to.deep.equal([true]);
    expect(printed).to.deep.equal([]);
  });

  it('reports the line number of a failed command', async () => {
    const grammar = chatGrammar(async () => {
      throw new DiskFullError('folder', 'no space');
    });
    const parsed = parseScript(grammar, 'script', '\nstart 3 1');
    const running = runScript(parsed, 'script', { dataDir: 'nowhere', print: () => undefined });
    const failure = await running.then(
      () => undefined,
      (error: unknown) => error,
    );
    expect(failure).to.be.instanceOf(ScenarioFailedError);
    expect(String(failure)).to.match(/script:2: `start \d \d` failed: no space.*SYNOD_DISK_FULL/);
  });
});
