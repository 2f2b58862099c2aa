import { expect } from 'chai';
import type { Waiter } from '../../../../../src/durable/logic/retry/next-start.ts';
import { Semaphore } from '../../../../../src/durable/logic/retry/semaphore.ts';
import fc from '../../../../fast-check.ts';

const TOTAL = { concurrencyMax: 4, perProcessMax: 2 };
const tickets = fc.record({
  key: fc.nat(2),
  priority: fc.nat(1),
  sinceMs: fc.nat(50),
  process: fc.constantFrom('p', 'q', 'r'),
  isPlaceholder: fc.constantFrom(false, false, false, true),
});
type Ticket = typeof tickets extends fc.Arbitrary<infer Value> ? Value : never;

describe('Semaphore', () => {
  it('grants by priority, turn and place among the waiters that can run, until none can', async () => {
    const changes = fc.array(fc.array(fc.oneof(tickets, tickets, fc.nat())));
    await fc.assert(
      fc.property(changes, fc.constantFrom(1, 2), (batches, concurrencyMax) => {
        const limits = { concurrencyMax, total: TOTAL };
        const total = new Semaphore<Ticket>(() => limits);
        const keys = [0, 1, 2].map(() => new Semaphore<Ticket>(() => limits, total));
        const waiting = new Set<Ticket>();
        const running = new Set<Ticket>();
        const turns = new Map<number, number>();
        let lastTurn = 0;
        const hasRoom = (ticket: Ticket, field: 'key' | 'process') =>
          [...running].filter((other) => other[field] === ticket[field]).length <
          (field === 'key' ? concurrencyMax : 2);
        const placeOf = ({ priority, sinceMs }: Ticket) => priority * 100 + sinceMs;
        const followsPlaceholder = (ticket: Ticket) =>
          [...waiting].some(
            (other) => other.isPlaceholder && other.key === ticket.key && placeOf(other) <= placeOf(ticket),
          );
        const precedes = (ticket: Ticket, isBefore: (lead: number) => boolean) =>
          [...waiting].every(
            (other) =>
              other === ticket || other.key !== ticket.key || isBefore(placeOf(other) - placeOf(ticket)),
          );
        const mayRun = (ticket: Ticket) =>
          concurrencyMax === 1
            ? !followsPlaceholder(ticket) && precedes(ticket, (lead) => lead >= 0)
            : !ticket.isPlaceholder;
        // A serial key waits for any one of its first waiters, if they have equal places.
        const due = () =>
          eligible().filter((ticket) => concurrencyMax > 1 || precedes(ticket, (lead) => lead > 0));
        const eligible = () =>
          [...waiting]
            .filter(mayRun)
            .filter((ticket) => running.size < 4 && hasRoom(ticket, 'key') && hasRoom(ticket, 'process'));
        const rankOf = ({ priority, key, sinceMs }: Ticket) =>
          priority * 1e9 + (turns.get(key) ?? sinceMs * 1000) * 100 + sinceMs;
        for (const batch of batches) {
          for (const change of batch) {
            const ticket = typeof change === 'number' ? [...running, ...waiting][change % 8] : { ...change };
            if (ticket === undefined) continue;
            const isKnown = running.delete(ticket) || waiting.delete(ticket);
            keys[ticket.key]![isKnown ? 'remove' : ticket.isPlaceholder ? 'reserve' : 'enqueue'](ticket);
            if (!isKnown && !ticket.isPlaceholder) lastTurn = Math.max(lastTurn, ticket.sinceMs * 1000);
            if (!isKnown) waiting.add(ticket);
          }
          for (const semaphore of [...keys, total])
            semaphore.grant(undefined, 0, (ticket) => {
              expect(eligible()).to.include(ticket);
              expect(rankOf(ticket)).to.be.at.most(Math.min(...due().map(rankOf)));
              turns.set(ticket.key, ++lastTurn);
              waiting.delete(ticket);
              running.add(ticket);
            });
          expect(due()).to.deep.equal([]);
        }
      }),
    );
  });

  it('leaves no job waiting while a process that takes it has room, and keeps all limits', async () => {
    const jobs = fc.record({
      owner: fc.nat(2),
      sinceMs: fc.nat(20_000),
      priority: fc.nat(1),
      job: fc.constantFrom('a', 'b', undefined),
    });
    const workers = fc.array(
      fc.record({ processMax: fc.nat(2), rank: fc.nat(1), jobs: fc.subarray(['a', 'b']) }),
      { minLength: 3, maxLength: 3 },
    );
    await fc.assert(
      fc.property(workers, fc.array(fc.oneof(jobs, jobs, fc.nat()), { size: 'medium' }), (given, changes) => {
        const borrowers = given.map((worker, index) => ({ ...worker, process: `${index}` }));
        const limits = { concurrencyMax: 99, total: { concurrencyMax: 99, borrowers } };
        const total = new Semaphore<Waiter>(() => limits);
        const key = new Semaphore<Waiter>(() => limits, total);
        const waiting = new Set<Waiter>();
        const running: Waiter[] = [];
        const takersOf = (ticket: Waiter) =>
          borrowers
            .filter(({ process, jobs }) => process === ticket.process || jobs.includes(ticket.job!))
            .filter(
              ({ process, processMax }) =>
                running.filter((other) => (other.borrower ?? other.process) === process).length < processMax,
            )
            .map(({ process }) => process);
        for (const change of changes) {
          if (typeof change === 'number') {
            for (const ended of running.splice(change % 3, 1)) key.remove(ended);
          } else {
            const ticket = {
              ...change,
              process: `${change.owner}`,
              processMax: given[change.owner]!.processMax,
            };
            waiting.add(ticket);
            key.enqueue(ticket);
          }
          for (const semaphore of [key, total])
            semaphore.grant(undefined, 0, (ticket) => {
              expect(takersOf(ticket)).to.include(ticket.borrower ?? ticket.process);
              expect(takersOf(ticket).includes(ticket.process!)).to.equal(ticket.borrower === undefined);
              waiting.delete(ticket);
              running.push(ticket);
            });
          expect([...waiting].flatMap(takersOf)).to.deep.equal([]);
        }
      }),
    );
  });
});
