/** The parts of a state that make a search slower, and are therefore tracked only once the user's code reads them. */
export interface Tracked {
  readonly messages: boolean;
  readonly responses: boolean;
  readonly time: boolean;
}

/** The user's code has read a part that is not tracked, so states were merged that it can distinguish. */
export class UntrackedError extends Error {
  readonly part: keyof Tracked;

  constructor(part: keyof Tracked) {
    super(`the exploration must start again, and track ${part}`);
    this.part = part;
  }
}
