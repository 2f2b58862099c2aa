import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { type ActorSystem, createActorSystem } from 'synod';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { moduleBeside, ROOT } from '../../../files.ts';
import { unpackFolder } from '../../../packed-folder.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { STEADY_LEASE, temporaryPaths } from '../harness.ts';
import { richValues } from './released-data-machines.ts';

type Machines = typeof import('./released-data-machines.ts');

/** The metadata in a fixture that write-released-data.ts produces. */
interface Metadata {
  /** The idempotency keys of the promises that were running, keyed by label. */
  readonly keys: Record<string, string>;
}

const TITLES = {
  durable: 'a durable data folder left by a killed process at commit bbbca7f',
  raft: 'a raft data folder left by a killed process at commit bbbca7f',
  'postgres-1': 'a PostgreSQL schema of version 1 with the actors of that durable folder',
  'postgres-3': 'a PostgreSQL schema to which commit 23aa630a has restored that durable folder',
};

const fixtureOf = (file: string) => new URL(`test/src/durable/upgrades/released-data/${file}`, ROOT);

for (const [name, title] of Object.entries(TITLES)) {
  describe(title, () => {
    const server = name.startsWith('postgres') ? usePostgres() : undefined;
    const newPath = temporaryPaths();
    const reports: string[] = [];
    let dataDir = '';
    let oldKeys: Metadata['keys'] = {};
    let system: Pick<ActorSystem<Machines>, 'start' | 'get' | 'list'> & AsyncDisposable;

    before(async () => {
      dataDir = newPath();
      oldKeys = unpackFolder<Metadata>(fixtureOf(name === 'raft' ? 'raft.br' : 'durable.br'), dataDir).keys;
      await server?.().query(readFileSync(fixtureOf(`${name}.sql`), 'utf8'));
    });

    async function open(): Promise<void> {
      const options = {
        machines: moduleBeside('./released-data-machines', import.meta.url),
        onActorFailed: ({ id }: { id: string }, error: unknown) => reports.push(`${id} failed: ${error}`),
        onNodeEnded: (node: number, error: unknown) => reports.push(`node ${node} ended: ${error}`),
      };
      if (server !== undefined)
        system = await createActorSystem<Machines>({
          ...options,
          postgres: { connectionString: server().url, ...STEADY_LEASE },
        });
      else if (name === 'durable') system = await createActorSystem<Machines>({ ...options, dataDir });
      else
        system = await createActorSystem<Machines>({
          ...options,
          dataDir,
          replicate: { protocol: 'raft', nodes: 3 },
        });
    }

    const recorder = (id: string) => system.get('recorder', id);

    /**
     * Sends a marker along the route of earlier events, and returns the receiver's log. Any duplicate of
     * those events would arrive before the marker.
     */
    async function logAfterMarker(from: string, to: string, text: string): Promise<string[]> {
      await recorder(from).send({ type: 'forward', text }, PATIENT);
      const { context } = await recorder(to).waitFor((s) => s.context.log.includes(`${text} new`), PATIENT);
      return context.log.filter((entry) => !entry.startsWith('marker'));
    }

    for (const [round, opening] of ['after the upgrade', 'after reopening'].entries())
      describe(opening, () => {
        before(open);
        after(() => system?.[Symbol.asyncDispose]());

        it('processes each pending event once, in order', async () => {
          const { context } = await recorder('busy').getSnapshot(PATIENT);
          expect(context.log).to.deep.equal(['first old', 'second new', 'third new']);
        });

        it('executes a pending start with its input, then the event queued after it', async () => {
          const { context } = await recorder('started').getSnapshot(PATIENT);
          expect(context.log).to.deep.equal(['first new']);
          expect(context.peer?.id).to.equal('busy');
        });

        it('executes a pending stop', async () => {
          expect(await codeOf(recorder('stopped').getSnapshot(PATIENT))).to.equal('SYNOD_NO_SUCH_ACTOR');
        });

        it('delivers the stored result of a promise once', async () => {
          const courier = system.get('courier', 'b');
          const { context } = await courier.waitFor((s) => s.context.results.length > 0, PATIENT);
          expect(context.results).to.deep.equal(['resolved old, processed new']);
        });

        it('delivers events between actors once, through the references in their contexts', async () => {
          // Only the durable folder has events in its outbox. A replicated system had no links between actors
          // that the writer could disconnect.
          const release = name === 'raft' ? 'old' : 'new';
          expect(await logAfterMarker('left', 'right', `marker ${round}`)).to.deep.equal([
            'acknowledged old',
            'received old',
            `unsent ${release}`,
          ]);
          expect(await logAfterMarker('right', 'left', `marker ${round}`)).to.deep.equal([
            `reply ${release}`,
          ]);
        });

        it('resumes named, unnamed and nested promises once, with their idempotency keys', async () => {
          const company = system.get('company', 'a');
          await until(async () => {
            const { context } = await company.ask({ type: 'report' }, PATIENT);
            return context.payments.length >= 4 && context.report?.payment !== undefined;
          });
          const { payments, report } = (await company.getSnapshot(PATIENT)).context;
          const resumed = [...payments, report?.payment].filter(
            (payment) => payment && payment.label in oldKeys,
          );
          expect(oldKeys).to.have.keys('named', 'invoked', 'spawn-1', 'spawnChild-1', 'nested');
          expect(resumed).to.have.deep.members(
            Object.entries(oldKeys).map(([label, key]) => ({ label, key })),
          );
        });

        it('assigns unused idempotency keys to promises started after the upgrade', async () => {
          const company = system.get('company', 'a');
          const { context: before } = await company.waitFor((s) => s.context.payments.length >= 4, PATIENT);
          await company.send({ type: 'hire', round: 2 + round }, PATIENT);
          await company.send({ type: 'payAgain' }, PATIENT);
          const count = before.payments.length + 3;
          const { context } = await company.waitFor((s) => s.context.payments.length >= count, PATIENT);
          const keys = [oldKeys.nested, ...context.payments.map(({ key }) => key)];
          expect(new Set(keys).size).to.equal(count + 1);
        });

        it('restores a child machine with its context, and restarts a callback', async () => {
          const company = system.get('company', 'a');
          await company.send({ type: 'count' }, PATIENT);
          await company.send({ type: 'report' }, PATIENT);
          await company.send({ type: 'echo' }, PATIENT);
          const { context } = await company.waitFor((s) => s.context.echoes > round, PATIENT);
          expect([context.report?.count, context.echoes]).to.deep.equal([2 + round, 1 + round]);
        });

        it('fires an overdue timer once without a call to its actor, and keeps a later timer pending', async () => {
          await recorder('reminded').waitFor(({ context }) => context.log.length > 0, PATIENT);
          expect((await system.get('reminder', 'a').getSnapshot()).context.fired).to.deep.equal(['hour']);
          expect((await recorder('reminded').getSnapshot()).context.log).to.deep.equal(['reminder new']);
        });

        it('keeps the output of a finished actor and the error of a failed one', async () => {
          expect(await recorder('done').output(PATIENT)).to.deep.equal(['only old']);
          const error = await rejectionOf(recorder('failed').output(PATIENT));
          expect(error.code).to.equal('SYNOD_ACTOR_FAILED');
          expect(error.cause).to.be.instanceOf(RangeError).with.property('message', 'out of stock');
        });

        it('notifies a watcher once when the watched actor ends', async () => {
          if (round === 0) {
            await recorder('watched').send({ type: 'record', text: 'last' }, PATIENT);
            await recorder('watched').send({ type: 'finish' }, PATIENT);
          }
          const { context } = await system
            .get('observer', 'a')
            .waitFor((s) => s.context.ends.length > 0, PATIENT);
          expect(context.ends).to.deep.equal(['watched: last new']);
        });

        it('restores a Map, a Set, a Date, a BigInt, a Buffer and an Error', async () => {
          const { context } = await system.get('archive', 'a').ask({ type: 'touch' }, PATIENT);
          const { error, buffer, ...others } = context;
          const { map, date, big } = richValues();
          expect(others).to.deep.equal({ map, date, big, touches: 1 + round });
          expect(Buffer.isBuffer(buffer) && buffer.toString('hex')).to.equal('00ff10');
          expect(error).to.be.instanceOf(TypeError).and.include({ message: 'bad card', code: 'E_CARD' });
        });

        it('restores an Error whose `errors` is not an array', async () => {
          const { context } = await system.get('form', 'a').ask({ type: 'touch' }, PATIENT);
          expect(context.error).to.be.instanceOf(Error).with.property('message', 'invalid');
          expect(context.error?.errors).to.deep.equal({ email: 'is required' });
          expect(context.touches).to.equal(1 + round);
        });

        if (server !== undefined)
          it('delivers the operations in the inbox once', async () => {
            const { context } = await recorder('inbox').getSnapshot(PATIENT);
            expect(context.log).to.deep.equal(['json new']);
          });

        it('lists all stored actors and reports no failures', async () => {
          const names: string[] = [];
          for await (const { machine, id } of system.list())
            names.push(machine === 'recorder' ? id : machine);
          expect(names).to.have.members([
            ...['archive', 'company', 'courier', 'form', 'observer', 'reminder'],
            ...['busy', 'done', 'failed', 'left', 'reminded', 'right', 'started', 'watched'],
            ...(server === undefined ? [] : ['inbox']),
          ]);
          expect(reports).to.deep.equal([]);
        });
      });
  });
}
