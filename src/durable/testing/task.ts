/** One execution of an action or of invoked logic, with all the asynchronous work that descends from it. */
export class Task {
  /** The actor as `machine/id`, and the name of its action or logic. Undefined for other machine code. */
  origin: { readonly actor: string; readonly name: string } | undefined;
  /** How often the task has called `interleave`. */
  pauses = 0;
  /**
   * The async id of the last promise that the task created synchronously. For a promise actor, that is the one
   * with which XState awaits the result. It also settles if the actor has been stopped in the meantime.
   */
  promiseId: number | undefined;
  /** Whether that promise has settled. */
  isSettled = false;
  /** How far `Date` is ahead of the virtual time in this task. */
  skewMs = 0;
}
