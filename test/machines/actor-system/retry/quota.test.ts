import { expect } from 'chai';
import { Quota } from '../../../../machines/actor-system/api/retry/quota.ts';
import fc from '../../../fast-check.ts';

const LIMITS = { concurrencyMax: 2, total: { concurrencyMax: 4, perProcessMax: 2 } };
const tickets = fc.record({
  key: fc.nat(2),
  priority: fc.nat(1),
  sinceMs: fc.nat(50),
  process: fc.constantFrom('p', 'q', 'r'),
});
type Ticket = typeof tickets extends fc.Arbitrary<infer Value> ? Value : never;

describe('Quota', () => {
  it('grants by priority, turn and place among the waiters that can run, until none can', () => {
    const changes = fc.array(fc.array(fc.oneof(tickets, tickets, fc.nat())));
    fc.assert(
      fc.property(changes, (batches) => {
        const total = new Quota<Ticket>(() => LIMITS);
        const keys = [0, 1, 2].map(() => new Quota<Ticket>(() => LIMITS, total));
        const [waiting, running, turns] = [new Set<Ticket>(), new Set<Ticket>(), [0, 1, 2]];
        const hasRoom = (ticket: Ticket, field: 'key' | 'process') =>
          [...running].filter((other) => other[field] === ticket[field]).length < 2;
        const eligible = () =>
          [...waiting].filter(
            (ticket) => running.size < 4 && hasRoom(ticket, 'key') && hasRoom(ticket, 'process'),
          );
        const rankOf = ({ priority, key, sinceMs }: Ticket) => priority * 1e9 + turns[key]! * 100 + sinceMs;
        for (const batch of batches) {
          for (const change of batch) {
            const ticket = typeof change === 'number' ? [...running, ...waiting][change % 8] : { ...change };
            if (ticket === undefined) continue;
            const isKnown = running.delete(ticket) || waiting.delete(ticket);
            keys[ticket.key]![isKnown ? 'remove' : 'enqueue'](ticket);
            if (!isKnown) waiting.add(ticket);
          }
          for (const quota of [...keys, total])
            quota.grant(undefined, 0, (ticket) => {
              expect(eligible()).to.include(ticket);
              expect(rankOf(ticket)).to.equal(Math.min(...eligible().map(rankOf)));
              turns[ticket.key] = Math.max(...turns) + 1;
              waiting.delete(ticket);
              running.add(ticket);
            });
          expect(eligible()).to.deep.equal([]);
        }
      }),
    );
  });
});
