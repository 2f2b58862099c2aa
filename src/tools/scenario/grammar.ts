import type { ProtocolKind } from './actions.ts';
import type { Commands } from './command.ts';
import type { Placement } from './open-cluster.ts';

/** The environment of a running script. */
export interface Environment extends Placement {
  /** Prints a line of the script's output. */
  print(line: string): void;
  /** Explains the output in words. Set only at a prompt. */
  readonly note?: (line: string) => void;
  /** Aborts the run. */
  readonly signal: AbortSignal;
}

/** The state of a running script, which its commands operate on. */
export interface ScenarioRun extends AsyncDisposable {
  /** Returns a short summary of the cluster's state for `--verbose`. */
  describe(): Promise<string>;
}

/** Each grammar uses only the scopes and the runs that it has created, so its callers need not know their types. */
export type AnyGrammar = Grammar<unknown, ScenarioRun>;

/** A script language: its commands and the state that they operate on. */
export interface Grammar<Scope, Run extends ScenarioRun> {
  readonly protocol: ProtocolKind;
  readonly commands: Commands<Scope, Run>;
  /** Creates a scope, which tracks a script's declarations during parsing. It is empty, or a copy of `original`. */
  scope(original?: Scope): Scope;
  /** Checks that a command is allowed at this point in the script. @throws LineError otherwise. */
  allow(scope: Scope, command: string): void;
  /** Creates the state of a run without starting any servers. */
  open(environment: Environment): Run;
}
