/** Returns the options for a coordinator that aborts no transaction because the machine is busy. */
export function steady(coordinator: 'single' | 'replicated') {
  const settings = {
    voteTimeoutMs: 30_000,
    ...(coordinator === 'replicated' && { electionTimeoutMs: 30_000 }),
  };
  return { protocol: '2pc', coordinator, settings } as const;
}
