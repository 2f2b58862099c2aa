import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import type { InspectionEvent } from '../../../../actors/core/inspection/inspection.ts';
import type { TraceRecord } from '../../../../actors/core/inspection/trace.ts';
import { ThreadHost } from '../../../../actors/hosts/threads/thread-host.ts';
import {
  DiskFullError,
  NodeDiedError,
  RoleFailedError,
  SynodError,
} from '../../../../actors/support/errors.ts';
import { moduleBeside, nodeArguments } from '../../../files.ts';
import { isLong } from '../../../long.ts';
import { needs } from '../../../requirements.ts';
import { useTemporaryFolder } from '../../../temporary-folder.ts';
import { PROGRAM_MS_MAX } from '../../../timeouts.ts';
import { WORKBENCH, Workbench } from './workbench.ts';

const NODES = ['a', 'b', 'c'];
const turnOfEventLoop = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('ThreadHost', () => {
  const folder = useTemporaryFolder();

  it('retains no response to a query while its node runs', async () => {
    await using bench = new Workbench(folder());
    await bench.host.start(['a']);
    const response = await bench.host.tally('a').then((tally) => new WeakRef(tally!));
    await bench.host.tally('a');
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    expect(response.deref()).to.equal(undefined);
  });

  describe('frames', () => {
    it('carries frames from a client to a node, between nodes, and back to the client', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      expect(await bench.ask('a', { type: 'ping', text: 'hello' } as never)).to.include({
        type: 'pong',
        text: 'hello',
      });
      const responses = bench.listen(
        'a',
        { type: 'forward', to: 'c/bench', text: 'x', times: 3 } as never,
        3,
      );
      expect((await Promise.all(responses)).map(({ text }) => text)).to.deep.equal(['x0', 'x1', 'x2']);
    });

    it('drops frames for a node that is not running', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['a', 'b']);
      bench.send('c', { type: 'ping', text: 'lost' } as never);
      bench.send('a', { type: 'forward', to: 'c/bench', text: 'lost', times: 1 } as never);
      expect(await bench.ask('a', { type: 'ping', text: 'well' } as never)).to.include({ text: 'well' });
      expect(bench.ended).to.deep.equal([]);
    });

    it('drops frames on a disconnected link, and delivers new ones after it is reconnected', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      await bench.host.link('a', 'b', false);
      const lost = bench.listen('a', { type: 'forward', to: 'b/bench', text: 'lost', times: 1 } as never, 1);
      const around = bench.listen(
        'a',
        { type: 'forward', to: 'c/bench', text: 'around', times: 1 } as never,
        1,
      );
      expect((await around[0])?.text).to.equal('around0');
      await bench.host.kill('b');
      await bench.host.start(['b']);
      bench.send('b', { type: 'forward', to: 'a/bench', text: 'lost', times: 1 } as never);
      await bench.ask('b', { type: 'ping', text: 'after' } as never);
      await bench.host.link('b', 'a', true);
      const passed = bench.listen(
        'a',
        { type: 'forward', to: 'b/bench', text: 'passed', times: 1 } as never,
        1,
      );
      expect((await passed[0])?.text).to.equal('passed0');
      expect(await Promise.race([lost[0], 'lost'])).to.equal('lost');
    });

    it('reconnects a restarted node to its running peers', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      for (let round = 0; round < 3; round++) {
        await bench.host.kill('b');
        await bench.host.start(['b']);
        const there = bench.listen(
          'a',
          { type: 'forward', to: 'b/bench', text: 'there', times: 1 } as never,
          1,
        );
        const back = bench.listen(
          'b',
          { type: 'forward', to: 'c/bench', text: 'back', times: 1 } as never,
          1,
        );
        expect((await there[0])?.text).to.equal('there0');
        expect((await back[0])?.text).to.equal('back0');
      }
    });

    it('drops client frames with a forged sender, and keeps running', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['a']);
      bench.host.send('a', [{ to: 'a/bench', from: 'b/bench', message: { type: 'ping' } }]);
      expect(await bench.ask('a', { type: 'ping', text: 'well' } as never)).to.include({ text: 'well' });
    });
  });

  describe('nodes', () => {
    it('kills and restarts a node that is in an endless loop', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      bench.send('b', { type: 'misbehave', how: 'loop' } as never);
      await bench.ask('a', { type: 'ping', text: 'meanwhile' } as never);
      await bench.host.kill('b');
      await bench.host.start(['b']);
      expect(await bench.ask('b', { type: 'ping', text: 'again' } as never)).to.include({ text: 'again' });
      expect(bench.ended).to.deep.equal([]);
    });

    for (const [how, expected, words] of [
      ['exit', NodeDiedError, /node b stopped unexpectedly.*exit/],
      ['memory', NodeDiedError, /memory/],
      ['uncaught', NodeDiedError, /nobody caught this/],
      ['throw', RoleFailedError, /b\/bench failed in state "open".*the bench broke/],
    ] as const) {
      it(`reports a crash once with its cause, and can restart the node (${how})`, async () => {
        await using bench = new Workbench(folder(), { memoryMbMax: 64 });
        await bench.host.start(['a', 'b']);
        const ended = bench.end('b');
        bench.send('b', { type: 'misbehave', how } as never);
        expect(await ended)
          .to.be.instanceOf(expected)
          .with.property('message')
          .that.matches(words);
        await bench.host.kill('b');
        await bench.host.start(['b']);
        expect(await bench.ask('b', { type: 'ping', text: 'again' } as never)).to.include({ text: 'again' });
        expect(await bench.ask('a', { type: 'ping', text: 'well' } as never)).to.include({ text: 'well' });
        expect(bench.ended.map(({ node }) => node)).to.deep.equal(['b']);
      });
    }

    it('crashes a node after the number of envelopes set by killAfter, and sends no more', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      const ended = bench.end('a');
      bench.host.killAfter('a', 99, ['forwarded']);
      bench.host.killAfter('a', 2, ['forwarded']);
      await bench.ask('a', { type: 'ping', text: 'does not count' } as never);
      const responses = bench.listen(
        'a',
        { type: 'forward', to: 'b/bench', text: 'x', times: 5 } as never,
        5,
      );
      expect(await ended).to.equal(undefined);
      expect((await Promise.all(responses.slice(0, 2))).map(({ text }) => text)).to.deep.equal(['x0', 'x1']);
      await bench.ask('b', { type: 'ping', text: 'all of it has arrived' } as never);
      expect(await Promise.race([responses[2], 'never'])).to.equal('never');
      expect(bench.ended).to.deep.equal([{ node: 'a', error: undefined }]);
    });

    it('restarts nodes that were killed at any point during startup', async () => {
      await using bench = new Workbench(folder());
      // Later starts are faster, because the modules are already compiled.
      for (let delayMs = 0; delayMs < 200; delayMs += isLong ? 5 : 25) {
        const started = bench.host.start(NODES).catch(() => {});
        await new Promise((resolve) => bench.host.clock.after(delayMs, () => resolve(undefined)));
        await Promise.all(NODES.map((node) => bench.host.kill(node)));
        await started;
      }
      await bench.host.start(NODES);
      expect(await bench.ask('a', { type: 'ping', text: 'well' } as never)).to.include({ text: 'well' });
    });

    it('ignores killing a stopped node and starting a running one', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['a']);
      await bench.host.kill('b');
      await Promise.all([bench.host.kill('a'), bench.host.kill('a')]);
      await Promise.all([bench.host.start(['a']), bench.host.start(['a', 'b'])]);
      expect(await bench.ask('a', { type: 'ping', text: 'one' } as never)).to.include({ text: 'one' });
    });

    it("counts a node's messages, frames, journal flushes and written bytes in its tally", async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(NODES);
      expect(await bench.host.tally('a')).to.deep.equal({ messages: 0, frames: 0, flushes: 0, bytes: 0 });
      await Promise.all(
        bench.listen('a', { type: 'forward', to: 'c/bench', text: 'x', times: 3 } as never, 3),
      );
      for (let added = 0; added < 2; added++) await bench.ask('a', { type: 'add', bytes: 10 } as never);
      expect(await bench.host.tally('a')).to.deep.equal({ messages: 3, frames: 1, flushes: 2, bytes: 40 });
      await bench.host.kill('a');
      expect(await bench.host.tally('a')).to.equal(undefined);
      await bench.host.start(['a']);
      expect(await bench.host.tally('a')).to.deep.equal({ messages: 0, frames: 0, flushes: 0, bytes: 0 });
    });

    it('sends a late trace listener the current state, then all records until it unsubscribes', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['a']);
      const records: TraceRecord[] = [];
      const stop = bench.host.trace((record) => records.push(record));
      const ping = () => bench.ask('a', { type: 'ping', text: 'seen' } as never);
      await ping();
      const kinds = records.map(({ event }) => event).filter((event) => event !== 'turn');
      expect(kinds).to.include.members(['send', 'deliver', 'start', 'state']);
      expect(records.find(({ event }) => event === 'state')).to.deep.include({
        actor: 'a/bench',
        before: null,
      });
      expect(records.find(({ event }) => event === 'start')).to.deep.include({ node: 'a', life: 1 });
      await bench.host.kill('a');
      expect(records.at(-1)).to.deep.include({ event: 'crash', node: 'a', reason: 'killed' });
      await bench.host.start(['a']);
      expect(records.filter(({ event }) => event === 'start')).to.have.length(2);
      stop();
      await ping();
      const lengthAtStop = records.length;
      await ping();
      expect(records).to.have.length(lengthAtStop);
    });

    it('forwards inspection events only while a listener is set', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['a']);
      const events: InspectionEvent[] = [];
      bench.host.inspect((event) => events.push(event));
      await bench.ask('a', { type: 'ping', text: 'seen' } as never);
      bench.host.inspect(undefined);
      const types = events.map(({ type }) => type);
      expect(types).to.include.members(['@xstate.event', '@xstate.snapshot', '@xstate.action']);
      expect(events.every(({ actorRef }) => actorRef.sessionId === 'a/bench')).to.equal(true);
      await bench.ask('a', { type: 'ping', text: 'unseen' } as never);
      const seen = events.length;
      await bench.ask('a', { type: 'ping', text: 'unseen' } as never);
      expect(events).to.have.length(seen);
    });
  });

  const storageTests = (flushesItself: boolean) => () => {
    it('recovers every acknowledged write of a node that is killed at any point', async () => {
      await using bench = new Workbench(folder(), { flushesItself });
      await bench.host.start(NODES);
      let acknowledged = 0;
      for (let round = 0; round < 5; round++) {
        const answers = Array.from({ length: 50 }, () =>
          bench.ask('a', { type: 'add', bytes: 200 } as never),
        );
        for (const answer of answers) {
          void answer.then(({ count }) => {
            acknowledged = Math.max(acknowledged, Number(count));
          });
        }
        await answers[round * 5];
        await bench.host.kill('a');
        const known = acknowledged;
        await bench.host.start(['a']);
        const { count } = await bench.ask('a', { type: 'count' } as never);
        expect(Number(count)).to.be.at.least(known);
      }
      expect(acknowledged).to.be.greaterThan(0);
    });

    it('keeps working after many nodes are killed while they write', async () => {
      await using bench = new Workbench(folder(), { flushesItself });
      await bench.host.start(NODES);
      for (let round = 0; round < 6; round++) {
        for (const node of NODES) {
          for (let index = 0; index < 100; index++) bench.send(node, { type: 'add', bytes: 1000 } as never);
        }
        const victim = NODES[round % NODES.length]!;
        for (let turns = 0; turns < round * 7; turns++) await turnOfEventLoop();
        await bench.host.kill(victim);
        await bench.host.start([victim]);
      }
      for (const node of NODES) {
        const before = Number((await bench.ask(node, { type: 'count' } as never)).count);
        expect((await bench.ask(node, { type: 'add', bytes: 0 } as never)).count).to.equal(before + 1);
      }
      expect(bench.ended).to.deep.equal([]);
    });

    it('stops only the node that reaches journalBytesMax', async () => {
      await using bench = new Workbench(folder(), { flushesItself, journalBytesMax: 2 * 1024 * 1024 });
      await bench.host.start(NODES);
      const ended = bench.end('a');
      for (let full = false; !full;) {
        const answer = bench.ask('a', { type: 'add', bytes: 100_000 } as never);
        full = (await Promise.race([answer, ended.then(() => 'full')])) === 'full';
      }
      expect(await ended)
        .to.be.instanceOf(DiskFullError)
        .with.property('code', 'SYNOD_DISK_FULL');
      expect(await bench.ask('b', { type: 'add', bytes: 10 } as never)).to.include({
        type: 'added',
        count: 1,
      });
      await bench.host.start(['a']);
      expect(Number((await bench.ask('a', { type: 'count' } as never)).count)).to.be.greaterThan(0);
    });

    it('stops only the node whose writes the operating system rejects', async function () {
      // A file size limit simulates a full disk.
      needs(this, 'a POSIX system', process.platform !== 'win32');
      const script = nodeArguments(moduleBeside('./fixtures/fill-disk', import.meta.url));
      const { stdout } = await promisify(execFile)(
        'sh',
        [
          '-c',
          'ulimit -f 4096; exec "$0" "$@"',
          process.execPath,
          ...script,
          folder(),
          String(flushesItself),
        ],
        { timeout: PROGRAM_MS_MAX },
      );
      const [code, ofOther, acknowledged] = stdout.split('\n');
      expect(code).to.match(/^SYNOD_DISK_(FULL|FAILED)$/);
      expect(ofOther).to.equal('1');
      // Restart without the limit.
      await using bench = new Workbench(folder(), { flushesItself });
      await bench.host.start(['a']);
      const { count } = await bench.ask('a', { type: 'count' } as never);
      expect(Number(count)).to.be.at.least(Number(acknowledged)).and.at.least(1);
    });
  };

  describe('storage flushed by disk threads', storageTests(false));

  describe("storage flushed by the nodes' own threads", storageTests(true));

  describe('start', () => {
    it("rejects with the program's error when loading fails, and leaves no node running", async () => {
      await using bench = new Workbench(folder(), {
        program: { module: WORKBENCH, options: 'refuse to load' },
      });
      const error = await bench.host.start(NODES).catch((reason: unknown) => reason);
      expect(String(error)).to.match(/node . did not start: this program does not load/);
      expect(bench.ended).to.deep.equal([]);
    });

    it("rejects when the program's module does not exist", async () => {
      const module = moduleBeside('./fixtures/no-such-program', import.meta.url).href;
      await using bench = new Workbench(folder(), { program: { module, options: undefined } });
      const error = await bench.host.start(['a']).catch((reason: unknown) => reason);
      expect(error)
        .to.be.instanceOf(Error)
        .with.property('message')
        .that.matches(/no-such-program/);
    });

    it('rejects when the node is killed during startup', async () => {
      await using bench = new Workbench(folder());
      await bench.host.start(['b']);
      const started = bench.host.start(['a']).then(
        () => 'started',
        (error: unknown) => error,
      );
      let outcome: unknown;
      void started.then((value) => {
        outcome = value;
      });
      while (outcome === undefined) {
        await bench.host.kill('a');
        await turnOfEventLoop();
      }
      expect(outcome).to.be.instanceOf(NodeDiedError);
      await bench.host.start(['a']);
      expect(await bench.ask('a', { type: 'ping', text: 'well' } as never)).to.include({ text: 'well' });
    });

    it('rejects after the host is disposed', async () => {
      const bench = new Workbench(folder());
      await bench[Symbol.asyncDispose]();
      expect(await bench.host.start(['a']).catch((reason: Error) => reason.message)).to.match(/closed/);
    });

    it('rejects invalid node names in the constructor', () => {
      const options = {
        program: { module: 'data:,', options: undefined },
        dataDir: folder(),
        identity: { protocol: 'p' },
      };
      for (const nodes of [[], ['a', 'a'], ['a/b'], ['clients'], ['']]) {
        expect(() => new ThreadHost({ ...options, nodes }), JSON.stringify(nodes)).to.throw(SynodError);
      }
    });
  });

  describe('dispose', () => {
    it('releases the data folder, even during startup or under load', async () => {
      for (let round = 0; round < 3; round++) {
        const bench = new Workbench(folder());
        const started = bench.host.start(NODES).catch((error: unknown) => error);
        if (round > 0) await started;
        if (round > 1)
          for (let index = 0; index < 100; index++) bench.send('a', { type: 'add', bytes: 10 } as never);
        await bench[Symbol.asyncDispose]();
        await bench[Symbol.asyncDispose]();
        expect(readdirSync(folder()).filter((name) => name.startsWith('in-use'))).to.deep.equal([]);
      }
    });

    it('lets the process exit after the host is disposed', async () => {
      const script = nodeArguments(moduleBeside('./fixtures/start-and-dispose', import.meta.url));
      const { stdout, stderr } = await promisify(execFile)(process.execPath, [...script, folder()], {
        timeout: PROGRAM_MS_MAX,
      });
      expect({ stdout, stderr }).to.deep.equal({ stdout: 'disposed\n', stderr: '' });
    });
  });
});
