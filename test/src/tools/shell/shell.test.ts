import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { expect } from 'chai';
import { ChatStatus } from '../../../../src/applications/chat-service/chat-status.ts';
import { chatServiceThrough } from '../../../../src/applications/chat-service/client.ts';
import { Language } from '../../../../src/tools/scenario/language.ts';
import { readCommand, withSystem } from '../../../../src/tools/shell/cluster-commands.ts';
import { controlCommands } from '../../../../src/tools/shell/control-commands.ts';
import { type Interpreter, runShell, untilAborted } from '../../../../src/tools/shell/shell.ts';
import { type ReplicationSystem, shellCommands } from '../../../../src/tools/shell/shell-commands.ts';
import fc from '../../../fast-check.ts';

/** A fake terminal. */
class Terminal {
  readonly input = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => undefined });
  readonly output = Object.assign(new PassThrough(), { isTTY: true });
  #shown = '';

  constructor() {
    this.output.setEncoding('utf8').on('data', (text: string) => {
      this.#shown += text;
    });
  }

  /** Resolves once `text` appears in the output, and discards the output up to and including it. */
  async shows(text: string): Promise<void> {
    while (!this.#shown.includes(text)) await turn();
    this.#shown = this.#shown.slice(this.#shown.indexOf(text) + text.length);
  }

  type(keys: string): void {
    this.input.write(keys);
  }
}

const CTRL_C = '\u0003';
const CTRL_D = '\u0004';
const TAB = '\t';

function never(): Promise<never> {
  return new Promise(() => {});
}

/** Returns a fake system that has a quorum and stores one key. */
function system(): ReplicationSystem {
  const unused = () => {
    throw new Error('unexpected call');
  };
  return {
    cluster: {
      nodes: [0, 1, 2],
      hasQuorum: () => true,
      crash: never,
      restart: never,
      disconnect: never,
      connect: never,
      addNode: never,
      removeNode: never,
      replaceNode: never,
      transferLeadership: never,
      status: never,
    },
    client: { idle: async () => {} },
    store: {
      get: async (key) => (key === 'here' ? 'there' : undefined),
      put: async () => {},
      delete: async () => false,
      compareAndSet: unused,
      scan: unused,
    },
    service: chatServiceThrough(async () => ChatStatus.failed),
    room: {
      send: never,
      skip: never,
      log: () => [],
      length: 0,
      caughtUp: async () => {},
      latestLength: async () => 0,
    },
  };
}

/** Returns a fake system whose store has `count` keys. */
function filled(count: number): ReplicationSystem {
  const { store, ...rest } = system();
  async function* scan(_prefix?: string, { limit = count }: { readonly limit?: number } = {}) {
    for (let index = 0; index < Math.min(count, limit); index++) yield [`k${index}`, 'v'] as [string, string];
  }
  return { ...rest, store: { ...store, scan } };
}

async function interpreterOf(on: ReplicationSystem): Promise<Interpreter> {
  const { commands, open } = withSystem('raft', shellCommands('raft'), {}, async () => on);
  const language = new Language('raft', 'local', { ...commands, ...controlCommands(undefined) });
  await open();
  return {
    language,
    run: async (line, context) =>
      untilAborted(readCommand(language, line, on.cluster)?.act({ ...context, language }), context.signal),
  };
}

describe('piped shell', () => {
  async function run(input: Iterable<Uint8Array>, on: ReplicationSystem): Promise<[number, string, string]> {
    const [output, errors] = [new PassThrough(), new PassThrough()];
    const status = await runShell(await interpreterOf(on), {
      suggestions: [],
      input: Readable.from(input, { objectMode: false }),
      output,
      errors,
      greeting: '',
      historyFile: undefined,
      signal: new AbortController().signal,
    });
    return [status, await text(output.end()), await text(errors.end())];
  }

  it('prints all scan results without truncation', async () => {
    const [status, printed] = await run([Buffer.from('scan\n')], filled(2500));
    expect(status).to.equal(0);
    expect(printed.trimEnd().split('\n')).to.have.length(2500);
  });

  it('continues after a line that is not UTF-8, and after an unexpected error', async () => {
    const [status, printed, errors] = await run(
      [Buffer.from('get \xff\nscan\nget here\n', 'latin1')],
      system(),
    );
    expect([status, printed]).to.deep.equal([2, 'here = there\n']);
    expect(errors)
      .to.include('line 1: this line is not valid')
      .and.to.include('line 2: the command has failed');
  });

  it('prints codes and None instead of words', async () => {
    const [status, printed] = await run([Buffer.from('create alice\nget a\nset a 1\n')], system());
    expect([status, printed]).to.deep.equal([0, '199\na = None\n']);
  });

  it('survives any line, and prints nothing that controls a terminal', async () => {
    const part = fc.constantFrom(
      '\x1b[2J',
      '\x9b',
      '\u202e',
      '\0',
      '\\u001b',
      '"',
      ' ',
      '#',
      '\\',
      '0',
      'a',
      '__proto__',
    );
    const name = fc.constantFrom('', 'get ', 'set ', 'help ', 'fetch ', 'remove x', 'message ');
    const property = fc.property(name, fc.array(part), async (start, parts) => {
      const [, printed, errors] = await run(
        [Buffer.from(`get here\n${start}${parts.join('')}\nget here\n`)],
        system(),
      );
      expect(printed.match(/here = there/g)).to.have.length(2);
      expect(printed + errors).to.not.match(/(?!\n)[\p{Cc}\p{Cf}]/u);
    });
    await fc.assert(property, { numRuns: 200 });
  });

  it('accepts UTF-16 input from PowerShell', async () => {
    const [, printed] = await run([Buffer.from('\uFEFFget here\r\nget x', 'utf16le')], system());
    expect(printed).to.equal('here = there\nx = None\n');
  });

  it('truncates a very long unknown command in the error message', async () => {
    const [status, , problems] = await run([Buffer.alloc(100_000, 'x')], system());
    expect(status).to.equal(2);
    expect(problems).to.have.length.below(200);
  });
});

describe('interactive shell', () => {
  let terminal: Terminal;
  let status: Promise<number>;
  beforeEach(async () => {
    terminal = new Terminal();
    status = runShell(await interpreterOf(system()), {
      suggestions: [['get here', 'read a key']],
      input: terminal.input,
      output: terminal.output,
      errors: terminal.output,
      greeting: 'three nodes',
      historyFile: undefined,
      signal: new AbortController().signal,
    });
  });

  it('prints a greeting and a prompt, runs commands and exits on Ctrl-D', async () => {
    await terminal.shows('three nodes');
    await terminal.shows('read a key');
    await terminal.shows('synod> ');
    terminal.type('get here\r');
    await terminal.shows('here = there');
    await terminal.shows('synod> ');
    terminal.type('get nowhere\r');
    await terminal.shows('nowhere has no value');
    terminal.type(CTRL_D);
    expect(await status).to.equal(0);
  });

  it('wraps an error between its words in a narrow terminal', async () => {
    Object.assign(terminal.output, { columns: 20 });
    terminal.type('frobnicate\r');
    await terminal.shows('unknown command\n"frobnicate". Type\nhelp');
    terminal.type(CTRL_D);
    await status;
  });

  it('exits on the exit command', async () => {
    terminal.type('exit\r');
    expect(await status).to.equal(0);
  });

  for (const [typed, rest] of [
    ['disc', 'onnect '],
    ['help fau', 'lts '],
    ['qui', 't '],
  ] as const)
    it(`completes "${typed}" on Tab`, async () => {
      await terminal.shows('synod> ');
      terminal.type(typed);
      await terminal.shows(typed);
      terminal.type(TAB);
      await terminal.shows(rest);
      terminal.type(CTRL_C);
      terminal.type(CTRL_D);
      await status;
    });

  it('confirms successful commands and shows usage hints for invalid ones', async () => {
    terminal.type('set a b\r');
    await terminal.shows('stored');
    terminal.type('jump\r');
    await terminal.shows('unknown command "jump". Type help to list the commands');
    terminal.type('set a\r');
    await terminal.shows('write "set K V"');
    terminal.type(CTRL_D);
    expect(await status).to.equal(0);
  });

  it('clears the line on Ctrl-C, and exits on the second Ctrl-C at an empty prompt', async () => {
    await terminal.shows('synod> ');
    terminal.type('garbage');
    await terminal.shows('garbage');
    terminal.type(CTRL_C);
    terminal.type('get here\r');
    await terminal.shows('here = there');
    await terminal.shows('synod> ');
    terminal.type(CTRL_C);
    await terminal.shows('press Ctrl-C again');
    terminal.type(CTRL_C);
    expect(await status).to.equal(0);
  });

  it('stops waiting for a command on Ctrl-C and accepts further commands', async () => {
    await terminal.shows('synod> ');
    terminal.type('send into the dark\r');
    await terminal.shows('send into the dark');
    terminal.type(CTRL_C);
    await terminal.shows('stopped waiting; the command may still take effect');
    terminal.type('get here\r');
    await terminal.shows('here = there');
    terminal.type(CTRL_D);
    expect(await status).to.equal(0);
  });
});
