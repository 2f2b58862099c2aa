/** Returns the name that `--protocol` accepts for a cluster or a measured system. */
export function protocolNameOf(system: { readonly protocol: string; readonly coordinator?: string }): string {
  return system.coordinator === 'replicated' ? 'paxos-commit' : system.protocol;
}
