import { createHash } from 'node:crypto';
import { statesOf } from '../../../../actors/xstate/machines.ts';
import type { MachinesModule } from '../../client/machines-module.ts';
import { fingerprintOf } from '../../executor/definitions/declarations.ts';
import { signatureOf } from '../../executor/definitions/signatures.ts';
import type { Release } from '../fleet/database.ts';
import { releaseIdOf } from '../fleet/leases/plan.ts';

/**
 * Identifies code by the definitions of its machines and queues, and the text of their functions, but not of what those import.
 * Of the schemas, only their presence counts, because Standard Schema cannot describe their rules.
 */
export function releaseOf({
  machines,
  provide,
  attributes = [],
  schemas,
  queues = [],
}: Pick<MachinesModule, 'machines' | 'provide' | 'attributes' | 'queues'> &
  Partial<Pick<MachinesModule, 'schemas'>>): Release {
  const names = Object.keys(machines).sort();
  const parts = names.map((name) => {
    const machine = machines[name]!;
    const states = statesOf(machine.root).map(({ config }) => signatureOf(config));
    const { input, events } = schemas?.get(name) ?? {};
    const checked = input || events ? [input !== undefined, events && Object.keys(events).sort()] : [];
    return [name, fingerprintOf(machine), signatureOf(machine.implementations), states, ...checked];
  });
  const hash = createHash('sha256').update(
    JSON.stringify([parts, signatureOf(provide), ...attributes, ...queues]),
  );
  return { id: releaseIdOf(hash.digest('hex').slice(0, 12)), machines: names };
}
