/** Emits at most one warning on each topic. */
export class TopicWarnings {
  readonly #warn: (warning: Error) => void;
  readonly #topics = new Set<string>();

  constructor(warn: (warning: Error) => void) {
    this.#warn = warn;
  }

  warnOnce(topic: string, warning: () => Error): void {
    if (this.#topics.has(topic)) return;
    this.#topics.add(topic);
    this.#warn(warning());
  }

  /** Allows another warning on the topics with a prefix, because their problem has ended. */
  forget(prefix: string): void {
    for (const topic of this.#topics) if (topic.startsWith(prefix)) this.#topics.delete(topic);
  }
}
