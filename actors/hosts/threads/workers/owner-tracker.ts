import { createHook, executionAsyncResource } from 'node:async_hooks';
import type { OwnerMarker } from './owner-marker.ts';

/**
 * Stores the owner of an async resource. A microtask stores `-1 - owner`, so that one property holds both the
 * owner and the kind.
 */
const TAG = Symbol('synod.owner');

/** The types of the async resources that make up a connection, as `node:async_hooks` names them. */
const CONNECTION_TYPES: ReadonlySet<string> = new Set([
  'GETADDRINFOREQWRAP',
  'HTTP2SESSION',
  'PIPECONNECTWRAP',
  'PIPEWRAP',
  'SHUTDOWNWRAP',
  'TCPCONNECTWRAP',
  'TCPWRAP',
  'TLSWRAP',
  'UDPWRAP',
  'WRITEWRAP',
]);

interface Tagged {
  [TAG]?: number;
}

/** Attributes the code that runs on this thread to owners, and keeps an {@link OwnerMarker} up to date. */
export class OwnerTracker {
  readonly #marker: OwnerMarker;
  /** The owner and step of each enclosing callback or `runAs` call, in pairs. Empty between callbacks. */
  readonly #enclosing: number[] = [];
  #owner = 0;
  #step = 0;
  #isInMicrotask = false;
  #areConnectionsShared = false;
  /**
   * The last exception thrown out of `runAs`. It is saved because the stack has unwound by the time it is
   * reported as uncaught.
   */
  #thrown: { readonly error: unknown; readonly owner: number } | undefined;
  /** The uncaught exception that was reported since the last callback began. */
  #reported: { readonly error: unknown } | undefined;

  /** Starts tracking. Existing resources have no owner. */
  constructor(marker: OwnerMarker) {
    this.#marker = marker;
    createHook({
      init: (_id, type, _trigger, resource: Tagged) => {
        const isMicrotask = type === 'PROMISE' || type === 'TickObject' || type === 'Microtask';
        if (isMicrotask) resource[TAG] = -1 - this.#owner;
        else resource[TAG] = this.#areConnectionsShared && CONNECTION_TYPES.has(type) ? 0 : this.#owner;
      },
      before: () => this.#before(),
      after: () => this.#after(),
    }).enable();
  }

  /**
   * Stops attributing new connections to owners. A pool connects on behalf of its first user and then keeps
   * the connection for others, so a later error on that connection says nothing about that user.
   */
  shareConnections(): void {
    this.#areConnectionsShared = true;
  }

  runAs<Result>(owner: number, step: number, run: () => Result): Result {
    const thrownBefore = this.#thrown;
    this.#marker.advance();
    this.#enter(owner, step);
    try {
      return run();
    } catch (error) {
      const isFromNestedCall = this.#thrown !== thrownBefore && this.#thrown?.error === error;
      if (!isFromNestedCall) this.#thrown = { error, owner };
      throw error;
    } finally {
      this.#leave();
      this.#marker.mark(this.#owner, this.#step);
    }
  }

  /** Records an uncaught exception, and returns false for a repeat. Node.js can report one twice on a worker thread. */
  isNewException(error: unknown): boolean {
    if (this.#reported !== undefined && Object.is(this.#reported.error, error)) return false;
    this.#reported = { error };
    return true;
  }

  /** Returns the owner of an exception that is being reported as uncaught. */
  ownerOfException(error: unknown): number {
    return this.#throwerOf(error) ?? this.#marker.owner;
  }

  /** Returns the owner of a rejected promise. */
  ownerOfRejection(error: unknown, promise: Promise<unknown>): number {
    return this.#throwerOf(error) ?? ownerIn((promise as Tagged)[TAG] ?? 0);
  }

  #throwerOf(error: unknown): number | undefined {
    return this.#thrown !== undefined && this.#thrown.error === error ? this.#thrown.owner : undefined;
  }

  #before(): void {
    const tag = (executionAsyncResource() as Tagged)[TAG] ?? 0;
    this.#reported = undefined;
    // A nested callback is a synchronous call (`runInAsyncScope`), which an endless loop can make, too.
    if (this.#enclosing.length === 0) {
      this.#isInMicrotask = tag < 0;
      if (tag >= 0) {
        this.#marker.advance();
        this.#thrown = undefined;
      }
    }
    // Such a call within a step of its own owner is still part of that step.
    const owner = ownerIn(tag);
    this.#enter(owner, this.#enclosing.length > 0 && owner === this.#owner ? this.#step : 0);
  }

  #after(): void {
    // The callback that enabled the hooks triggers `after` without a matching `before`.
    if (this.#enclosing.length === 0) return;
    this.#leave();
    // The marker keeps the owner of a microtask: `while (true) await 0` spends much of its time between microtasks, and Node.js
    // reports an exception from `queueMicrotask` only after this hook.
    if (this.#enclosing.length > 0 || !this.#isInMicrotask) this.#marker.mark(this.#owner, this.#step);
  }

  #enter(owner: number, step: number): void {
    this.#enclosing.push(this.#owner, this.#step);
    this.#owner = owner;
    this.#step = step;
    this.#marker.mark(owner, step);
  }

  #leave(): void {
    this.#step = this.#enclosing.pop() ?? 0;
    this.#owner = this.#enclosing.pop() ?? 0;
  }
}

function ownerIn(tag: number): number {
  return tag < 0 ? -1 - tag : tag;
}
