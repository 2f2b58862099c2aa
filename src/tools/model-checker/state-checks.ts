import type { ClusterSource } from '../simulation/user-protocol/cluster-states.ts';
import { type Violation, violationIn } from '../simulation/violation.ts';
import { slowResponsesIn } from './client-histories.ts';
import type { Frames } from './frames.ts';
import { Interned } from './interned.ts';
import type { StateCopy, UserProtocolModel } from './protocol-model.ts';
import type { Tracked } from './user-protocol/tracked.ts';
import { UntrackedError } from './user-protocol/tracked.ts';
import type { WorldState } from './world-state.ts';
import { framesInFlight } from './world-state.ts';

/** A state that satisfies the invariants, after the states of `before`. */
interface Checked {
  readonly before: Checked | undefined;
  readonly key: string;
  readonly source: ClusterSource;
}

/**
 * Checks a user's properties, once for all states that look the same to them. The memory of an invariant is hidden in
 * a closure and cannot be compared. With such invariants, runs count as equal only if all their states were.
 */
export class StateChecks {
  readonly #protocol: UserProtocolModel;
  readonly #frames: Frames;
  readonly #tracked: Tracked;
  readonly #checked = new Interned<Checked | undefined>();
  readonly #withinConstraint = new Map<string, boolean>();
  #untracked: UntrackedError | undefined;

  constructor(protocol: UserProtocolModel, frames: Frames, tracked: Tracked) {
    this.#protocol = protocol;
    this.#frames = frames;
    this.#tracked = tracked;
    this.#checked.numberOf('', () => undefined);
  }

  /** Returns the `past` of a world that has reached this state, or the violation that the state exhibits. */
  after(state: WorldState): number | Violation {
    const { remembers } = this.#protocol;
    const before = this.#checked.at(state.past);
    const key = this.#keyOf(state);
    if (before?.key === key) return state.past;
    return violationIn(() => {
      const checked = this.#checked.numberOf(`${state.past} ${key}`, () => {
        const last: Checked = { before, key, source: this.#sourceOf(state) };
        const sources: ClusterSource[] = [];
        for (let at: Checked | undefined = last; at !== undefined; at = at.before) sources.push(at.source);
        this.#evaluate(() => this.#protocol.check(sources.reverse()));
        return remembers ? last : undefined;
      });
      return remembers ? checked : 0;
    });
  }

  /** Whether the constraint has kept a run from continuing. */
  get hasCutRuns(): boolean {
    return [...this.#withinConstraint.values()].includes(false);
  }

  /** Returns whether the protocol's constraint lets a run continue from this state. */
  isWithinConstraint(state: WorldState): boolean {
    const { constraint } = this.#protocol;
    if (constraint === undefined) return true;
    const key = this.#keyOf(state);
    const isWithin =
      this.#withinConstraint.get(key) ?? this.#evaluate(() => constraint(this.#sourceOf(state)));
    this.#withinConstraint.set(key, isWithin);
    return isWithin;
  }

  /** Returns the violation of `eventually` that it would be to return to this state forever, if any. */
  unmetIn(state: WorldState): Violation | undefined {
    return this.#evaluate(() => this.#protocol.unmetIn(this.#sourceOf(state)));
  }

  /** Runs properties. Their outcome means nothing if they have read a part that is not tracked. */
  #evaluate<Result>(run: () => Result): Result {
    try {
      const result = run();
      if (this.#untracked === undefined) return result;
    } catch (error) {
      if (this.#untracked === undefined) throw error;
    }
    throw this.#untracked;
  }

  #require(part: keyof Tracked): void {
    if (this.#tracked[part]) return;
    this.#untracked = new UntrackedError(part);
    throw this.#untracked;
  }

  #keyOf({ nodes, links, held, clients }: WorldState): string {
    let key = nodes.map(({ number }) => number).join();
    if (this.#tracked.messages) key += ` ${links.join(';')} ${held} ${slowResponsesIn(clients)}`;
    if (this.#tracked.responses) key += ` ${clients.number}`;
    return key;
  }

  #sourceOf(state: WorldState): ClusterSource {
    const { nodes, clients } = state;
    const frames = this.#frames;
    return {
      isUp: (node) => nodes[Number(node)]!.phase !== 'down',
      actorsOf: (node) => (nodes[Number(node)]!.view as StateCopy).actors,
      messages: () => {
        this.#require('messages');
        return [
          ...nodes.flatMap(({ waitingMessages }) => waitingMessages),
          ...framesInFlight(state).flatMap(({ frame }) => frames.envelopesOf(frame)),
          ...slowResponsesIn(clients).flatMap((frame) => frames.envelopesOf(frame)),
        ];
      },
      responses: () => {
        this.#require('responses');
        return clients.exchanges.map(({ request, response }) => {
          const { to, message } = frames.envelopesOf(request)[0]!;
          return {
            to,
            request: message,
            response: response === undefined ? undefined : frames.envelopesOf(response)[0]!.message,
          };
        });
      },
    };
  }
}
