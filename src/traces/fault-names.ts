/** The name of a fault in options, on the command line and in trace files. */
export type FaultName =
  | 'loss'
  | 'client-loss'
  | 'delay'
  | 'duplication'
  | 'reordering'
  | 'late'
  | 'cut'
  | 'client-cut'
  | 'partition'
  | 'crash'
  | 'bomb'
  | 'mid-turn'
  | 'half-flush'
  | 'slow-node'
  | 'slow-disk'
  | 'pause'
  | 'drift'
  | 'amnesia'
  | 'torn'
  | 'rot'
  | 'volatile'
  | 'members'
  | 'echo'
  | 'bandwidth'
  | 'long-pause'
  | 'disconnect'
  | 'repeated-amnesia'
  | 'restore'
  | 'slow-world';

/** The strength of each fault. An omitted fault is never injected. */
export type Strengths = Readonly<Partial<Record<FaultName, number>>>;
