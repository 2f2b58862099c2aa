import { loadProtocol } from '../load-protocol.ts';
import { examine, type Verdict } from './examine.ts';
import type { SeedTask } from './swarm.ts';

export default async function examineSeed({ protocol, ...settings }: SeedTask): Promise<Verdict> {
  return examine({ ...settings, protocol: await loadProtocol(protocol) });
}
