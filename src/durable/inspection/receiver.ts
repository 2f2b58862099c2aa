import { randomUUID } from 'node:crypto';
import type { Chart } from '../../../actors/core/inspection/chart.ts';
import type { InspectionEvent } from '../../../actors/core/inspection/inspection.ts';
import { BroadcastReceiver, broadcast } from '../../../actors/platform/broadcast.ts';
import { SynodError, type Warning } from '../../../actors/support/errors.ts';
import { isolatedCallback, warningCallback } from '../../../actors/support/isolated-callback.ts';
import {
  attachmentsOf,
  CELLS,
  type InspectionBatch,
  type InspectionChannel,
} from '../messages/inspection-channel.ts';

type Listener = (event: InspectionEvent) => void;

const CHARTS_MAX = 1000;

/** Receives the inspection events of users' actors from the threads of one actor system. */
export class InspectionReceiver {
  readonly channel: InspectionChannel = {
    name: `synod.inspection.${randomUUID()}`,
    cells: new Int32Array(new SharedArrayBuffer(Object.keys(CELLS).length * Int32Array.BYTES_PER_ELEMENT)),
  };
  readonly #listeners = new Map<'option' | 'method', Listener>();
  readonly #warn: (warning: Error) => void;
  /** Parsed charts by their JSON, so that all children of one machine share a chart. */
  readonly #charts = new Map<string, Chart>();
  #port: BroadcastReceiver<InspectionBatch> | undefined;
  #hasWarned = false;

  constructor(onWarning?: (warning: Warning) => void) {
    this.#warn = warningCallback(onWarning);
  }

  /** Sets or removes the listener of the `inspect` option or of the `inspect` method. */
  listen(slot: 'option' | 'method', listener: Listener | undefined): void {
    if (listener === undefined) this.#listeners.delete(slot);
    else this.#listeners.set(slot, isolatedCallback('inspect', listener));
    if (listener !== undefined)
      this.#port ??= new BroadcastReceiver(this.channel.name, (batch) => this.#deliver(batch));
    Atomics.store(this.channel.cells, CELLS.isOn, Math.min(1, this.#listeners.size));
    if (listener !== undefined) broadcast(attachmentsOf(this.channel), undefined);
  }

  /** Delivers the events that are still in transit, and stops. */
  close(): void {
    const port = this.#port;
    this.#port = undefined;
    port?.close();
  }

  #deliver({ events, bytes, charts }: InspectionBatch): void {
    for (const event of events) {
      const text = charts?.get(event.actorRef.sessionId);
      const actorRef = text === undefined ? event.actorRef : { ...event.actorRef, chart: this.#parse(text) };
      for (const listener of this.#listeners.values()) listener({ ...event, actorRef });
    }
    const { cells } = this.channel;
    Atomics.sub(cells, CELLS.pendingBytes, bytes);
    if (this.#hasWarned || Atomics.load(cells, CELLS.dropped) === 0) return;
    this.#hasWarned = true;
    const message =
      'inspection events were dropped, because the `inspect` observer is slower than the actors. Do less work in the observer, or inspect a smaller load';
    this.#warn(new SynodError('SYNOD_INSPECTION_DROPPED', message));
  }

  #parse(text: string): Chart {
    const chart: Chart = this.#charts.get(text) ?? JSON.parse(text);
    if (this.#charts.size >= CHARTS_MAX) this.#charts.clear();
    this.#charts.set(text, chart);
    return chart;
  }
}
