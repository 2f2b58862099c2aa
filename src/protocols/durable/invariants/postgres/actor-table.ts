import { readValue, TABLES } from '../../../../durable/data/records.ts';
import { uniqueName } from '../../../../durable/messages/addresses.ts';
import { actorStatusOf, SUMMARY } from '../../../../durable/messages/summary.ts';
import { type AttributeValue, termOf, unindexedTermOf } from '../../../../durable/messages/terms.ts';
import type { Tables } from '../../postgres/tables.ts';
import { viewOf } from '../../worlds/stored-shard.ts';
import type { ActorInvariant } from '../invariant.ts';

/** Holds after every commit. Other invariants compare the index with the actors themselves. */
export const tableAgreesWithActors: ActorInvariant<{ readonly tables: Tables; readonly shard: number }> = {
  name: 'The table of actors agrees with the actors',
  *violations({ tables, shard }) {
    const rows = new Map(tables.actors[shard]);
    const isFilled = tables.actorTable?.filled.includes(shard);
    for (const [[, machine, id], value] of viewOf(tables.records[shard]!).range([TABLES.summary])) {
      const name = uniqueName([String(machine), String(id)]);
      const row = rows.get(name);
      rows.delete(name);
      if (row === undefined && isFilled) yield `${machine}/${id} has no row, although its shard is complete`;
      if (row === undefined) continue;
      const { status, state, enteredAt, terms = [] } = readValue(value, SUMMARY)!;
      const isComputed = !terms.includes(unindexedTermOf(row.machine));
      const isCompared = isComputed && (isFilled || row.attributes !== undefined);
      const actual = [actorStatusOf(status), state, enteredAt, isCompared && terms];
      const listed = [
        row.status,
        row.state,
        row.enteredAt,
        isCompared && termsOf(row.machine, row.attributes),
      ];
      if (JSON.stringify(listed) !== JSON.stringify(actual))
        yield `${machine}/${id} has the row ${JSON.stringify(row)}, but is ${JSON.stringify(actual)}`;
    }
    for (const { machine, id } of rows.values()) yield `${machine}/${id} has a row, but does not exist`;
  },
};

export const tableBecomesComplete: ActorInvariant<{ readonly tables: Tables }> = {
  name: 'The table of actors becomes complete',
  *violations({ tables: { actorTable, shards } }) {
    if (actorTable !== null && actorTable.filled.length < shards.length)
      yield `only the shards [${actorTable.filled}] are complete`;
  },
};

function termsOf(machine: string, json = '{}'): string[] {
  const attributes: Record<string, AttributeValue | AttributeValue[]> = JSON.parse(json);
  const terms = Object.entries(attributes).flatMap(([name, values]) =>
    [values].flat().map((value) => termOf(machine, name, value)),
  );
  return [...new Set(terms)].sort();
}
