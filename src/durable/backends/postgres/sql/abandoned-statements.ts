import type { Client } from 'pg';
import { freshId, realClock } from '../../../../../actors/platform/real-time.ts';
import { isOrdinary, STILL_RUNNING } from './explain.ts';

/** Each check costs the server a connection for a moment. */
const CHECK_MS = 500;
/** A backend that only waits for its client holds up nothing, and ends once the server notices the cut. */
const RUNNING = `SELECT pid, wait_event FROM pg_stat_activity
WHERE state = 'active' AND wait_event_type IS DISTINCT FROM 'Client' AND starts_with(query, $1) LIMIT 1`;

/** For each server, resolves when the last check that has asked for a turn is over. */
const LAST_TURNS = new Map<string, Promise<void>>();

/**
 * Keeps a connection from being replaced while the server still runs a statement that it has given up. A commit that
 * waits for a standby or a disk does not notice that its client has gone, so each replacement would use up another of
 * the server's connections. Ending that backend instead would make an unreplicated commit visible.
 */
export class AbandonedStatements {
  /** Finds the statements behind a pooler too, which hides the process id. */
  readonly #mark = `/* synod ${freshId().slice(-12)} */ `;
  #mayRun = false;
  #found: { readonly error: Error; readonly atMs: number } | undefined;

  get mayRun(): boolean {
    return this.#mayRun;
  }

  /** Returns the text to send for a statement. */
  marked(text: string): string {
    return this.#mark + text;
  }

  noteAbandoned(): void {
    this.#mayRun = true;
  }

  /** @throws The error of a recent check, so that the caller does not even connect. */
  checkRecent(): void {
    if (this.#found !== undefined && realClock.now() - this.#found.atMs < CHECK_MS) throw this.#found.error;
  }

  /**
   * Waits until no other check of this server is in progress, because each needs a connection beside the abandoned one.
   * Resolves with a function that ends the turn.
   * @param turnMsMax A check that gets no response must not hold up the others for longer.
   */
  async awaitTurn({ host, port }: Client, turnMsMax: number): Promise<() => void> {
    const server = `${host}:${port}`;
    const previous = LAST_TURNS.get(server);
    let release!: () => void;
    const turn = new Promise<void>((resolve) => {
      release = resolve;
    });
    LAST_TURNS.set(server, turn);
    await previous;
    const cancel = realClock.after(turnMsMax, release);
    return () => {
      cancel();
      release();
      if (LAST_TURNS.get(server) === turn) LAST_TURNS.delete(server);
    };
  }

  /** @throws Error if an abandoned statement is still running. The client is then closed. */
  async check(client: Client): Promise<void> {
    if (!this.#mayRun) return;
    const { rows } = await client.query(RUNNING, [this.#mark]).catch((error: unknown) => {
      // The role may not be allowed to read the view.
      if (isOrdinary(error)) return { rows: [] };
      throw error;
    });
    this.#mayRun = rows.length > 0;
    this.#found = undefined;
    if (!this.#mayRun) return;
    const { pid, wait_event: event } = rows[0];
    const error = new Error(`${STILL_RUNNING} (backend pid ${pid}${event ? `, waiting for ${event}` : ''})`);
    this.#found = { error, atMs: realClock.now() };
    // The server closes the socket when the backend exits, so the next check does not overlap with this one.
    await client.end();
    throw error;
  }
}
