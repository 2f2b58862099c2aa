import { stateTextOf } from '../../../durable/messages/summary.ts';
import { type ActorInvariant, assertInvariants } from '../invariants/invariant.ts';
import {
  countsMatchTheActors,
  HISTORIES_MATCH_THE_EVENTS,
  mismatches,
  theIndexMatchesTheActors,
} from '../invariants/stored-actors.ts';
import { NO_TIMEOUT } from '../optional-workload.ts';
import type { ActorWorld } from '../worlds/actor-world.ts';
import type { StoredActor } from '../worlds/stored-shard.ts';
import type { OperatorClient } from './ticket-script.ts';

/**
 * Checks that `list`, `count` and `history` in an idle system agree with the records on disk.
 * @throws Violation if they disagree.
 */
export async function checkInquiries(client: OperatorClient, world: ActorWorld): Promise<void> {
  const invariants = await agreementWith(client, world.settings.eventsMax);
  for (const actors of world.storedCopies()) assertInvariants(invariants, actors);
}

async function agreementWith(
  client: OperatorClient,
  eventsMax: number,
): Promise<ActorInvariant<readonly StoredActor[]>[]> {
  const listed: string[] = [];
  const histories = new Map<string, string>();
  for await (const { machine, id, status, value, enteredAt } of client.list({}, NO_TIMEOUT)) {
    listed.push(`${machine}/${id} ${status} ${stateTextOf(value)} ${enteredAt}`);
    if (machine !== 'ticket') continue;
    const types: string[] = [];
    for await (const { event } of client.get(machine, id).history(NO_TIMEOUT)) types.push(event.type);
    histories.set(`${machine}/${id}`, types.join());
  }
  const { byStatus } = await client.count({}, NO_TIMEOUT);
  const counted = Object.entries(byStatus).flatMap(([status, count]) => Array<string>(count).fill(status));
  return [
    {
      name: theIndexMatchesTheActors.name,
      violations: (actors) =>
        mismatches(
          'list',
          listed,
          actors.map(
            ({ name, status, state, summary }) => `${name} ${status} ${state} ${summary?.enteredAt}`,
          ),
        ),
    },
    {
      name: countsMatchTheActors.name,
      violations: (actors) =>
        mismatches(
          'count',
          counted,
          actors.map(({ status }) => status),
        ),
    },
    {
      name: HISTORIES_MATCH_THE_EVENTS,
      *violations(actors) {
        for (const { name, steps } of actors) {
          const stored = steps
            .slice(-eventsMax)
            .map(({ type }) => type)
            .join();
          if ((histories.get(name) ?? stored) !== stored)
            yield `the history of ${name} yields ${histories.get(name)} instead of ${stored}`;
        }
      },
    },
  ];
}
