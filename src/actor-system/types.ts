import type {
  AnyStateMachine,
  EmittedFrom,
  EventFromLogic,
  InputFrom,
  OutputFrom,
  SnapshotFrom,
} from 'xstate';

/** The names under which a module exports machines. */
export type MachineName<Module> = {
  [Name in keyof Module]: Module[Name] extends AnyStateMachine ? Name : never;
}[keyof Module] &
  string;

export type MachineOf<Module, Name extends keyof Module> = Module[Name] extends AnyStateMachine
  ? Module[Name]
  : never;

/** The options of `start`. Its `input` is required where the machine has one. */
export type StartOptions<Machine extends AnyStateMachine> = {
  /** Starting an id that exists returns that actor. */
  readonly id: string;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
} & (undefined extends InputFrom<Machine>
  ? { readonly input?: InputFrom<Machine> }
  : { readonly input: InputFrom<Machine> });

export interface WaitOptions {
  /** 10,000 by default. */
  readonly timeoutMs?: number;
  /** An alias of `timeoutMs`, as in XState. */
  readonly timeout?: number;
  readonly signal?: AbortSignal;
}

export interface SnapshotOptions extends WaitOptions {
  /**
   * In a replicated system. `linearizable` (the default): reflects all that was completed before. `stale`: what one node has,
   * however far behind it is.
   */
  readonly consistency?: 'linearizable' | 'stale';
  /** For a stale snapshot: the node to ask. */
  readonly node?: number;
}

export interface ListenOptions {
  /** Called when emitted events may have been missed. */
  readonly resync?: () => void;
}

export interface Subscription {
  unsubscribe(): void;
}

export interface SnapshotObserver<Machine extends AnyStateMachine> {
  readonly next?: (snapshot: SnapshotFrom<Machine>) => void;
  readonly error?: (error: unknown) => void;
  readonly complete?: () => void;
  /** Called when snapshots may have been missed. The current one follows. */
  readonly resync?: () => void;
}

export type { EmittedFrom, EventFromLogic, OutputFrom, SnapshotFrom };
