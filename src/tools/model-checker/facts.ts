import type { Envelope } from '../../../actors/core/address.ts';
import type { JournalKey } from '../../../actors/storage/journal.ts';
import { type Violation, violationIn } from '../simulation/violation.ts';
import { Interned } from './interned.ts';

/** An event that no crash can undo: a record has reached a journal, or a client has received a response. */
export type Fact =
  | { readonly kind: 'record'; readonly node: string; readonly key: JournalKey; readonly value: Uint8Array }
  | { readonly kind: 'answer'; readonly node: string; readonly answer: Envelope };

/** Checks the invariants that span all nodes. */
export interface Judge {
  /**
   * Called once with each fact, in an order in which the facts could have occurred.
   * @throws Violation if the fact violates an invariant.
   */
  observe(fact: Fact): void;
  /**
   * Called after all facts with the protocol's view of a node's state.
   * @throws Violation if the state violates an invariant.
   */
  see?(node: string, view: unknown): void;
}

/** Defines the invariants that span all nodes. */
export interface Judging {
  /** The journal tables whose records count as facts. */
  readonly tables: readonly string[];
  /** Creates a judge that has not received any facts. */
  judge(nodes: readonly string[]): Judge;
}

/** A node state, identified by its number. */
interface ViewedNode {
  readonly number: number;
  readonly node: string;
  readonly view: unknown;
}

interface FactSet {
  readonly facts: readonly number[];
  readonly judge: Judge | undefined;
  /** For each additional fact, the number of the extended set or the resulting violation. */
  readonly next: Map<number, number | Violation>;
  /** The cached results of checking node states against this set. */
  readonly seen: Map<number, Violation | undefined>;
}

/** Interns sets of facts: equal sets have the same number regardless of order, and 0 is the empty set. */
export class FactSets {
  readonly #judge: () => Judge | undefined;
  readonly #facts = new Interned<Fact>();
  readonly #sets = new Interned<FactSet>();

  constructor(judge: () => Judge | undefined) {
    this.#judge = judge;
    this.#intern([]);
  }

  /** Returns the number of the fact identified by `key`. */
  numberOf(key: string, fact: () => Fact): number {
    return this.#facts.numberOf(key, fact);
  }

  at(fact: number): Fact {
    return this.#facts.at(fact);
  }

  /** Returns the number of the set extended by a fact, or the violation that the fact causes. */
  add(set: number, fact: number): number | Violation {
    const { facts, next } = this.#sets.at(set);
    if (facts.includes(fact)) return set;
    const known = next.get(fact);
    if (known !== undefined) return known;
    const extended = violationIn(() => this.#intern([...facts, fact]));
    next.set(fact, extended);
    return extended;
  }

  /** Checks a node state against a set of facts. Returns the violation, if any. */
  see(set: number, { number, node, view }: ViewedNode): Violation | undefined {
    const { judge, seen } = this.#sets.at(set);
    if (judge?.see === undefined) return undefined;
    if (seen.has(number)) return seen.get(number);
    const violation = violationIn(() => judge.see!(node, view)) ?? undefined;
    seen.set(number, violation);
    return violation;
  }

  #intern(facts: readonly number[]): number {
    return this.#sets.numberOf(facts.toSorted((a, b) => a - b).join(), () => {
      const judge = this.#judge();
      for (const fact of facts) judge?.observe(this.at(fact));
      return { facts, judge, next: new Map(), seen: new Map() };
    });
  }
}
