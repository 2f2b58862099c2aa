import { loadProtocol } from '../simulation/load-protocol.ts';
import type { SimulatedProtocol } from '../simulation/system.ts';
import { chartsOf } from './protocol-charts.ts';
import { type ProtocolView, programViewOf } from './protocol-views.ts';
import type { Sampler } from './samples/sample-node.ts';

/** How the inspector shows a protocol. */
export interface Display {
  readonly view: ProtocolView;
  /** Reads the data that `view.sampled` names. */
  readonly sampler?: Sampler | undefined;
}

export interface ViewedProtocol extends SimulatedProtocol {
  readonly display: Display;
}

/** Returns the display that a protocol defines, or else a generic one of its roles. */
export async function displayOf(protocol: SimulatedProtocol): Promise<Display> {
  if ('display' in protocol) return (protocol as ViewedProtocol).display;
  const charts = await chartsOf(protocol);
  const hasUserMachines = Object.values(charts).some(({ isHosted }) => isHosted);
  return { view: programViewOf(protocol.name, hasUserMachines ? [] : Object.keys(charts)) };
}

/** @param reference A built-in name, or the URL of a module. */
export async function loadDisplay(reference: string): Promise<Display> {
  return displayOf(await loadProtocol(reference));
}
