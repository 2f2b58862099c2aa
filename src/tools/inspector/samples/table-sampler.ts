import { nodeOf, roleOf } from '../../../../actors/core/address.ts';
import type { NodeContents } from '../../../../actors/core/inspection/probe.ts';
import { importModule } from '../../../../actors/support/import-module.ts';
import type { DefinedProtocol } from '../../simulation/user-protocol/define-protocol.ts';
import type { NodeTable } from '../../simulation/user-protocol/definition.ts';
import { type Sampler, sampleNode, valueText } from './sample-node.ts';
import type { NodeSample, RowSample } from './samples.ts';

const COLUMNS_MAX = 12;

/** @param module The URL of the protocol that has the table. */
export function tableSampler(table: NodeTable, module: string | undefined): Sampler {
  return {
    module: import.meta.url,
    options: module,
    probe: (contents) => sampleNode(contents, () => ({ table: rowOf(table, contents) })),
  };
}

/** Samples a node on its own thread. */
export async function probe(read: NodeContents, module: string): Promise<NodeSample> {
  const { protocol } = await importModule(module);
  return tableSampler((protocol as DefinedProtocol).definition.table!, module).probe(read);
}

function rowOf({ role, cells }: NodeTable, { running }: NodeContents): RowSample {
  if (running === undefined) return { summary: 'not shown', cells: [] };
  const actor = running.actors.find(({ address }) => roleOf(address) === role);
  if (actor?.snapshot === undefined) return { summary: `no ${role}`, cells: [] };
  const { address, snapshot } = actor;
  try {
    const row = cells({ node: nodeOf(address), address, value: snapshot.value, context: snapshot.context });
    const shown = Object.entries(row).slice(0, COLUMNS_MAX);
    return {
      summary: valueText(snapshot.value),
      cells: shown.map(([column, value]) => [column, value === undefined ? '' : valueText(value)]),
    };
  } catch (error) {
    return { summary: `table.cells has failed: ${error}`, cells: [] };
  }
}
