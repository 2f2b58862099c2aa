import type { Lesson } from './lessons.ts';
import type { Session } from './sessions/session.ts';

/** Beyond this many runs, the least recently used one that no page shows is closed. */
const RUNS_MAX = 16;

/** The runs of the lessons. Each visit has its own, under an id in its URL, so that it survives a reload. */
export class LessonSessions implements AsyncDisposable {
  /** In the order of their last use. */
  readonly #runs = new Map<string, Promise<Session>>();
  readonly #isShown: (session: Session) => boolean;

  constructor(isShown: (session: Session) => boolean) {
    this.#isShown = isShown;
  }

  async sessionOf(lesson: Lesson, id: string): Promise<Session> {
    const key = `${lesson.name}/${id}`;
    const run = this.#runs.get(key) ?? lesson.open();
    this.#runs.delete(key);
    this.#runs.set(key, run);
    for (const [other, opening] of [...this.#runs].slice(0, -RUNS_MAX)) {
      const session = await opening.catch(() => undefined);
      if (session !== undefined && this.#isShown(session)) continue;
      if (this.#runs.delete(other)) await session?.[Symbol.asyncDispose]();
    }
    return run;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const opened of await Promise.allSettled(this.#runs.values()))
      if (opened.status === 'fulfilled') await opened.value[Symbol.asyncDispose]();
  }
}
