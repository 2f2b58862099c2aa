import type { ServerResponse } from 'node:http';
import { roleOf } from '../../../actors/core/address.ts';
import type { HistoryRecord, ServerEvent } from './messages.ts';
import type { ProtocolView } from './protocol-views.ts';
import type { Session } from './sessions/session.ts';

/** The interval between updates to a page. */
const INTERVAL_MS = 33;
/** Each update draws the page again. A live system needs fewer, and hardly any while it has only heartbeats. */
const LIVE_INTERVALS = { busyMs: 200, idleMs: 2000 };
const RECORDS_PER_EVENT = 2000;

/**
 * Streams the history to one page, respecting backpressure. Nothing is queued for a slow page: it resumes at
 * its own position, or from the summary if those records have been compacted.
 */
export class PageStream {
  readonly #response: ServerResponse;
  readonly #session: Session;
  readonly #stop: () => void;
  /** The number of the next record to send, or undefined if nothing has been sent. */
  #next: number | undefined;
  #cuts = 0;
  #clock = '';
  #sentMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #hasRoom = true;
  /** The roles whose charts have been sent or requested. */
  readonly #roles = new Set<string>();

  constructor(response: ServerResponse, session: Session) {
    this.#response = response;
    this.#session = session;
    response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
    this.#stop = session.history.onChange(() => {
      if (this.#next !== undefined) this.#next = Math.min(this.#next, session.history.end);
    });
    response.on('drain', () => {
      this.#hasRoom = true;
      if (!response.writableEnded) this.#sendUpdates();
    });
    response.on('close', () => this.close());
  }

  async begin(): Promise<void> {
    const introduction = await this.#session.introduce();
    // The page may have left the timeline in the meantime, and nothing would clear the timer.
    if (this.#response.writableEnded) return;
    this.#send({ event: 'introduction', introduction });
    for (const role of Object.keys(introduction.charts)) this.#roles.add(role);
    this.#timer =
      introduction.world === 'threads'
        ? setInterval(() => this.#isIdle(introduction.view) || this.#sendUpdates(), LIVE_INTERVALS.busyMs)
        : setInterval(() => this.#sendUpdates(), INTERVAL_MS);
    this.#sendUpdates();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#stop();
    this.#response.end();
  }

  #isIdle({ routine }: ProtocolView): boolean {
    const { history } = this.#session;
    const next = this.#next ?? -1;
    if (next < history.first || performance.now() - this.#sentMs >= LIVE_INTERVALS.idleMs) return false;
    return history
      .from(next, Number.POSITIVE_INFINITY)
      .every((record) => 'messages' in record && record.messages.every((type) => routine.includes(type)));
  }

  /** A node that was down when the page opened has supplied no charts. */
  #sendNewCharts(records: readonly HistoryRecord[]): void {
    const { size } = this.#roles;
    for (const record of records) if (record.event === 'state') this.#roles.add(roleOf(record.actor));
    if (this.#roles.size === size) return;
    this.#session.introduce().then(
      ({ charts }) => this.#response.writableEnded || this.#send({ event: 'charts', charts }),
      () => {},
    );
  }

  #sendUpdates(): void {
    this.#sentMs = performance.now();
    const { history, clock } = this.#session;
    while (
      this.#hasRoom &&
      (this.#next === undefined || this.#next < history.end || this.#cuts !== history.cuts)
    ) {
      const isBehind = this.#next === undefined || this.#next < history.first;
      const from: number = isBehind ? history.first : this.#next!;
      const records = history.from(from, RECORDS_PER_EVENT);
      this.#next = from + records.length;
      this.#cuts = history.cuts;
      this.#sendNewCharts(records);
      const steps = records.map((_, index) => history.markOf(from + index)!);
      const isLast = this.#next === history.end;
      this.#send({
        event: 'records',
        from,
        records,
        steps,
        cuts: history.cuts,
        isLast,
        ...(isBehind && { summary: history.summary }),
      });
    }
    const status = JSON.stringify(clock);
    if (!this.#hasRoom || status === this.#clock) return;
    this.#clock = status;
    this.#send({ event: 'clock', clock });
  }

  #send(event: ServerEvent): void {
    this.#hasRoom = this.#response.write(`data: ${JSON.stringify(event)}\n\n`);
  }
}
