import { inspect } from 'node:util';
import { expect } from 'chai';
import { type ApplicationTransaction, SynodError } from 'synod';
import { ormOf } from '../../../../src/durable/client/orms.ts';
import { codeOf, rejectionOf } from '../../../errors.ts';
import { installFixture } from '../../../fixture-packages.ts';
import { usePostgres } from '../../../postgres-server.ts';
import { PATIENT, WAIT_MS_MAX } from '../../../timeouts.ts';
import { until } from '../../../until.ts';
import { Deployment, type System } from './deployment.ts';
import type { Library } from './orms.ts';

installFixture('orms');
const { PrismaPg } = await import('../../../../fixtures/orms/index.ts');
const { LIBRARIES, PrismaClient } = await import('./orms.ts');

const ROLLBACK = new Error('the test asks for a rollback');

describe('the transactions of ORMs', () => {
  let deployment: Deployment;
  let system: System;
  let schema = '';

  after(() => deployment?.[Symbol.asyncDispose]());
  const server = usePostgres();
  before(async () => {
    deployment = new Deployment(server());
    ({ schema } = deployment);
    system = await deployment.open();
    await server().query('CREATE ROLE stranger; CREATE TABLE notes (note text)');
  });

  /** Runs `work` and then throws, so that the library rolls back. */
  async function rollBack(
    open: Library['transact'],
    work: (transaction: ApplicationTransaction) => Promise<unknown>,
  ): Promise<void> {
    const error = await rejectionOf(
      open((transaction) => work(transaction).then(() => Promise.reject(ROLLBACK))),
    );
    if (error !== ROLLBACK) throw error;
  }

  it('rejects a Prisma extension that runs each statement in its own transaction, but not one that delays it', async () => {
    const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: server().url }) });
    await using _connected = { [Symbol.asyncDispose]: () => prisma.$disconnect() };
    const ledger = await system.start('ledger', { id: 'extended', ...PATIENT });
    type Call = { readonly args: unknown; query(args: unknown): never };
    const sendThrough = (value: string, $allOperations: (call: Call) => Promise<unknown>): Promise<void> =>
      Object(prisma.$extends({ query: { $allOperations } } as never)).$transaction(
        (transaction: ApplicationTransaction) => ledger.send({ type: 'add', value }, { transaction }),
        { maxWait: WAIT_MS_MAX, timeout: WAIT_MS_MAX },
      );
    const { code, message } = await rejectionOf(
      sendThrough('diverted', ({ args, query }) => prisma.$transaction([query(args)])),
    );
    expect(code).to.equal('SYNOD_BAD_OPTION');
    expect(message).to.include('do not share one transaction');
    let calls = 0;
    await sendThrough('delayed', async ({ args, query }) => {
      if (calls++ === 0) await server().query('SELECT');
      return query(args);
    });
    const { context } = await ledger.waitFor(({ context }) => context.entries.includes('delayed'), PATIENT);
    expect(context.entries).to.deep.equal(['delayed']);
  });

  for (const [name, open] of Object.entries(LIBRARIES))
    describe(name, () => {
      let library: Library;
      let id = '';

      beforeEach(async function () {
        library = open(server().url);
        id = `${name}: ${this.currentTest!.title}`;
        await system.start('ledger', { id, ...PATIENT });
      });
      afterEach(() => library[Symbol.asyncDispose]());

      const add = (transaction: ApplicationTransaction, value: unknown, idempotencyKey?: string) =>
        system.get('ledger', id).send({ type: 'add', value }, { transaction, idempotencyKey });

      async function entries(of = id): Promise<unknown[]> {
        await until(async () => (await server().query(`SELECT FROM ${schema}.inbox`)).rowCount === 0);
        return (await system.get('ledger', of).getSnapshot(PATIENT)).context.entries;
      }

      it('starts an actor and sends to it at the commit', async () => {
        const started = `${id} started`;
        const values = ["$1 ? ' \\ é😀", 2n ** 64n];
        await library.transact(async (transaction) => {
          const ledger = await system.start('ledger', { id: started, transaction });
          for (const value of values) await ledger.send({ type: 'add', value }, { transaction });
          expect(await codeOf(ledger.getSnapshot(PATIENT))).to.equal('SYNOD_NO_SUCH_ACTOR');
        });
        expect(await entries(started)).to.deep.equal(values);
      });

      it('undoes a start and a send at a rollback', async () => {
        await rollBack(library.transact, async (transaction) => {
          await system.start('ledger', { id: `${id} undone`, transaction });
          await add(transaction, 'undone');
        });
        expect(await entries()).to.deep.equal([]);
        expect(await codeOf(entries(`${id} undone`))).to.equal('SYNOD_NO_SUCH_ACTOR');
      });

      it('undoes only the sends after a savepoint at a rollback to it', async () => {
        await library.transact(async (transaction) => {
          await rollBack(
            (work) => library.nest(transaction, work),
            (nested) => add(nested, 'undone first'),
          );
          await add(transaction, 'outer');
          await library.nest(transaction, (nested) => add(nested, 'nested'));
          await rollBack(
            (work) => library.nest(transaction, work),
            (nested) => add(nested, 'undone last'),
          );
        });
        await rollBack(library.transact, (transaction) =>
          library.nest(transaction, (nested) => add(nested, 'undone with the outer')),
        );
        expect(await entries()).to.deep.equal(['outer', 'nested']);
      });

      it('writes concurrent sends in order, and drops a repeated idempotency key', async () => {
        await library.transact((transaction) =>
          Promise.all([1, 2, 2, 3].map((value) => add(transaction, value, `key ${value}`))),
        );
        expect(await entries()).to.deep.equal([1, 2, 3]);
      });

      it('binds parameters that are repeated or out of order', async () => {
        const text = 'INSERT INTO notes VALUES ($2::text || $1::integer || $2::text)';
        await library.transact(async (transaction) =>
          ormOf(transaction)!.query(transaction as never, text, [7, name]),
        );
        const { rowCount } = await server().query('SELECT FROM notes WHERE note = $1', [`${name}7${name}`]);
        expect(rowCount).to.equal(1);
      });

      it('rejects a transaction that has been committed or rolled back', async () => {
        let ended!: ApplicationTransaction;
        const keep = async (transaction: ApplicationTransaction) => {
          ended = transaction;
          await add(transaction, 'in time');
        };
        for (const run of [() => library.transact(keep), () => rollBack(library.transact, keep)]) {
          await run();
          const error = await rejectionOf(add(ended, 'late'));
          expect(`${error} ${error.cause}`).to.match(
            /transaction (has (already )?ended|(is|query) already|API error)/i,
          );
        }
        expect(await entries()).to.deep.equal(['in time']);
      });

      it('never commits a send that the rollback did not wait for', async () => {
        let sent!: Promise<unknown>;
        await rollBack(library.transact, async (transaction) => {
          sent = Promise.allSettled([add(transaction, 'not awaited')]);
        });
        await sent;
        expect(await entries()).to.deep.equal([]);
      });

      it('rejects the clients that are not transactions, and names the remedy', async () => {
        await library.withOtherClients(async (client) => {
          const transaction = client as ApplicationTransaction;
          for (const call of [
            () => add(transaction, 'rejected'),
            () => system.start('ledger', { id: `${id} rejected`, transaction }),
          ]) {
            const { code, message } = await rejectionOf(call());
            expect(code).to.equal('SYNOD_BAD_OPTION');
            expect(message)
              .to.include(`a ${name.split(' ')[0]} client that is not a transaction`)
              .and.include('Pass the `tx` of');
          }
        });
        expect(await entries()).to.deep.equal([]);
        expect(await codeOf(entries(`${id} rejected`))).to.equal('SYNOD_NO_SUCH_ACTOR');
      });

      /** Returns the error of a send that follows a statement in the same transaction. */
      const errorAfter = (text: string) =>
        rejectionOf(
          library.transact(async (transaction) => {
            await library.execute(transaction, text);
            await add(transaction, 'failed');
          }),
        );

      it('explains a missing privilege', async () => {
        const { code, message } = await errorAfter('SET LOCAL ROLE stranger');
        expect(code).to.equal('SYNOD_POSTGRES_PRIVILEGE');
        expect(message).to.include(`permission denied for schema ${schema}`);
      });

      it("passes on a serialization failure as the library's own error", async () => {
        const raise = `BEGIN RAISE serialization_failure; END`;
        await server().query(`
          CREATE FUNCTION conflict() RETURNS trigger LANGUAGE plpgsql AS '${raise}';
          CREATE TRIGGER conflict BEFORE INSERT ON ${schema}.inbox EXECUTE FUNCTION conflict()`);
        await using _dropped = {
          [Symbol.asyncDispose]: async () => void (await server().query('DROP FUNCTION conflict CASCADE')),
        };
        const own = await errorAfter(`DO '${raise}'`);
        const error = await errorAfter('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
        expect(error).to.be.instanceOf(own.constructor).and.not.instanceOf(SynodError);
        expect(error.code).to.equal(own.code);
        expect(inspect(error, { depth: 5 })).to.include("'40001'");
      });
    });
});
