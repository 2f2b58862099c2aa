import { expect } from 'chai';
import { Semaphore } from '../../../../machines/actor-system/api/retry/semaphore.ts';
import fc from '../../../fast-check.ts';

const TOTAL = { concurrencyMax: 4, perProcessMax: 2 };
const tickets = fc.record({
  key: fc.nat(2),
  priority: fc.nat(1),
  sinceMs: fc.nat(50),
  process: fc.constantFrom('p', 'q', 'r'),
  isMoving: fc.constantFrom(false, false, false, true),
});
type Ticket = typeof tickets extends fc.Arbitrary<infer Value> ? Value : never;

describe('Semaphore', () => {
  it('grants by priority, turn and place among the waiters that can run, until none can', () => {
    const changes = fc.array(fc.array(fc.oneof(tickets, tickets, fc.nat())));
    fc.assert(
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
            (other) => other.isMoving && other.key === ticket.key && placeOf(other) <= placeOf(ticket),
          );
        const mayRun = (ticket: Ticket) =>
          !(concurrencyMax === 1 ? followsPlaceholder(ticket) : ticket.isMoving);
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
            keys[ticket.key]![isKnown ? 'remove' : ticket.isMoving ? 'reserve' : 'enqueue'](ticket);
            if (!isKnown && !ticket.isMoving) lastTurn = Math.max(lastTurn, ticket.sinceMs * 1000);
            if (!isKnown) waiting.add(ticket);
          }
          for (const semaphore of [...keys, total])
            semaphore.grant(undefined, 0, (ticket) => {
              expect(eligible()).to.include(ticket);
              expect(rankOf(ticket)).to.equal(Math.min(...eligible().map(rankOf)));
              turns.set(ticket.key, ++lastTurn);
              waiting.delete(ticket);
              running.add(ticket);
            });
          expect(eligible()).to.deep.equal([]);
        }
      }),
    );
  });
});
