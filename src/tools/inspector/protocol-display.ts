import { checkOption, oneOf } from '../../../actors/support/options.ts';
import { loadProtocol } from '../simulation/load-protocol.ts';
import type { SimulatedProtocol } from '../simulation/system.ts';
import { isDefinedProtocol } from '../simulation/user-protocol/define-protocol.ts';
import { chartsOf } from './protocol-charts.ts';
import { type ProtocolView, programViewOf } from './protocol-views.ts';
import type { Sampler } from './samples/sample-node.ts';
import { tableSampler } from './samples/table-sampler.ts';

/** How the inspector shows a protocol. */
export interface Display {
  readonly view: ProtocolView;
  /** Reads the data that `view.sampled` names. */
  readonly sampler?: Sampler | undefined;
}

export interface ViewedProtocol extends SimulatedProtocol {
  readonly display: Display;
}

/**
 * Returns the display that a protocol defines, or else a generic one of its roles.
 * @param reference That from which the protocol was loaded. Nodes on other threads need it.
 */
export async function displayOf(protocol: SimulatedProtocol, reference?: string): Promise<Display> {
  if ('display' in protocol) return (protocol as ViewedProtocol).display;
  const charts = await chartsOf(protocol);
  const hasUserMachines = Object.values(charts).some(({ isHosted }) => isHosted);
  const view = programViewOf(protocol.name, hasUserMachines ? [] : Object.keys(charts));
  const table = isDefinedProtocol(protocol) ? protocol.definition.table : undefined;
  if (table === undefined) return { view };
  checkOption(oneOf(Object.keys(charts)), table.role, 'table.role');
  return {
    view: { ...view, sampled: 'table', tableTitle: table.title },
    sampler: tableSampler(table, reference),
  };
}

/** @param reference A built-in name, or the URL of a module. */
export async function loadDisplay(reference: string): Promise<Display> {
  return displayOf(await loadProtocol(reference), reference);
}
