// biome-ignore-all lint/suspicious/noExplicitAny: the members must be compatible with those of every ActorRef

/** A method that exists only as a type. `this: never` makes calling it a compile error. */
type Unavailable = (this: never, ...args: any[]) => any;

interface ActorRefMembers {
  readonly sessionId: never;
  readonly system: never;
  readonly src: never;
  start: Unavailable;
  select: Unavailable;
  getPersistedSnapshot: Unavailable;
  [Symbol.observable]: Unavailable;
  // These are declared as methods, so that the references of callers can implement them.
  getSnapshot(this: never, ...args: any[]): any;
  subscribe(this: never, ...args: any[]): any;
  on(this: never, ...args: any[]): any;
  stop(this: never, ...args: any[]): any;
}

/**
 * The base class of references. XState's `sendTo` only sends to its target, but its type requires a complete
 * `ActorRef`. This class declares the remaining members without implementing them.
 */
export const SendTarget = class {} as new () => ActorRefMembers;
