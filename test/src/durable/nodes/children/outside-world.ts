/** A callback that is running. */
export interface Stream {
  /** Sends one event that the machine reacts to. */
  send(): void;
  /** Sends events that the machine only records. */
  burst(): void;
}

/** What a generated family of actors can reach outside itself. It outlives the crashes of a system. */
export class OutsideWorld {
  /** What the actions have seen, in order. */
  readonly trace: string[] = [];
  /** The asynchronous code that is waiting for the test, by a name that does not change when it runs again. */
  readonly waiting = new Map<string, () => void>();
  readonly streams = new Map<string, Stream>();
  /** The order in which the chunks of streams were processed, as `[label, run]`. */
  readonly chunks: (readonly [string, number])[] = [];
  runs = 0;

  /** Runs the asynchronous code of the `which`-th promise, action or stream. */
  poke(which: number): void {
    const names = [...this.waiting.keys(), ...this.streams.keys()].sort();
    const name = names[which % names.length];
    if (name === undefined) return;
    this.trace.push(`poke ${name}`);
    const run = this.waiting.get(name) ?? this.streams.get(name)!.send;
    this.waiting.delete(name);
    run();
  }

  /** A crash loses the code after an `await` in an action. */
  dropActions(): void {
    for (const name of this.waiting.keys()) if (name.startsWith('action')) this.waiting.delete(name);
  }
}
