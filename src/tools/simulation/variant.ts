/* What the tools know about a variant of a built-in protocol. `defineVariant` is in src/protocols. */

import type { FileUrl } from '../../../actors/support/module-files.ts';
import { isFileUrl } from '../../../actors/support/module-files.ts';
import type { RoleVariation } from '../../cluster/variant-program.ts';
import type { ClusterProtocolName } from '../built-in-protocols.ts';
import { loadProtocol } from './load-protocol.ts';
import type { SimulatedProtocol } from './system.ts';

/** The result of `defineVariant`. */
export interface Variant extends SimulatedProtocol, RoleVariation {
  readonly of: ClusterProtocolName;
  /** The number of nodes for which the variant is written, if it names one. */
  readonly nodes: number | undefined;
}

export function isVariant(protocol: object): protocol is Variant {
  return 'vary' in protocol;
}

/** A protocol that was named for real nodes or for a script. */
export interface NamedProtocol<Name extends string = ClusterProtocolName> {
  /** For a variant, this is the protocol that it varies. */
  readonly protocol: Name | ClusterProtocolName | FileUrl;
  /** The URL of a variant's module. */
  readonly variant?: string | undefined;
  readonly nodes?: number | undefined;
}

/** Distinguishes a variant from a protocol of the user's own. @throws BadOptionError if a module exports neither. */
export async function resolveProtocol<Name extends string>(
  reference: Name | FileUrl,
): Promise<NamedProtocol<Name>> {
  const loaded = isFileUrl(reference) ? await loadProtocol(reference) : {};
  if (!isVariant(loaded)) return { protocol: reference };
  return { protocol: loaded.of, variant: reference, nodes: loaded.nodes };
}
