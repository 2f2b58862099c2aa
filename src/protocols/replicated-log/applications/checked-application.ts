import { inert } from '../../../../actors/support/inert.ts';
import type {
  Application,
  ApplicationState,
  ReadableState,
} from '../../../../machines/replication/application/application.ts';
import type { ApplicationWorkload } from '../../../applications/define-workload.ts';
import { shortened } from '../../../support/text.ts';
import { jsonOf } from '../../../tools/scenario/programs/program-values.ts';
import { invariantChecker } from '../../../tools/simulation/user-protocol/properties.ts';
import { Violation, violationIn } from '../../../tools/simulation/violation.ts';
import type { RunCheck } from '../../../tools/simulation/watch/violation-recorder.ts';
import { applyTwice, resultOf } from './repeated-apply.ts';

/** A violation shows this many operations and entries. */
const SHOWN_MAX = 8;
const LINE_LENGTH_MAX = 200;

/** A user's application, whose determinism and invariants are checked whenever a node applies an operation. */
export class CheckedApplication {
  /** The application under its name in the cluster. */
  readonly plain: Application;
  /** The same with the checks, for the nodes. */
  readonly watched: Application;
  readonly workloads: readonly ApplicationWorkload[];
  readonly #own: Application;
  readonly #checks: readonly ((state: ReadableState) => void)[];
  /** The operation that was last applied at each position. */
  readonly #operations = new Map<number, string>();

  constructor(own: Application, name: string, workloads: readonly ApplicationWorkload[], runCheck: RunCheck) {
    this.#own = own;
    this.workloads = workloads.filter(({ application }) => application.name === own.name);
    this.#checks = this.workloads.map(
      (workload) => invariantChecker(workload) as (state: ReadableState) => void,
    );
    this.plain = {
      name,
      module: own.module,
      version: own.version,
      usesTime: own.usesTime ?? false,
      apply: (operation, state) => own.apply(operation, state),
      query: (query, state) => own.query(query, state),
    };
    this.watched = { ...this.plain, apply: (operation, state) => this.#apply(operation, state, runCheck) };
  }

  #apply(operation: unknown, state: ApplicationState, runCheck: RunCheck): unknown {
    const text = shown(operation);
    const { outcome, difference } = applyTwice(this.#own, operation, state);
    runCheck(() => {
      if (difference !== undefined)
        throw new Violation('apply is deterministic', `${this.#own.name} applied ${text}. ${difference}`);
      if ('thrown' in outcome) return;
      this.#operations.set(state.position, text);
      this.#checkInvariants(state);
    });
    return resultOf(outcome);
  }

  #checkInvariants(state: ApplicationState): void {
    const readable: ReadableState = {
      get: (key) => state.get(key),
      scan: (prefix, from) => state.scan(prefix, from),
    };
    const violation = violationIn(() => {
      for (const check of this.#checks) check(readable);
    });
    if (violation === undefined) return;
    const { position } = state;
    const first = Math.max(1, position - SHOWN_MAX + 1);
    const positions = Array.from({ length: position - first + 1 }, (_, index) => first + index);
    const entries = Array.from(state.scan(''), ([key, value]) => `  ${shown(key)} = ${shown(value)}`);
    violation.message = [
      violation.message,
      `the last operations of ${this.#own.name}:`,
      ...positions.map((at) => `  ${at}: ${this.#operations.get(at)}`),
      'its state after them:',
      ...entries.slice(0, SHOWN_MAX),
      ...(entries.length > SHOWN_MAX ? [`  ${entries.length - SHOWN_MAX} more keys`] : []),
    ].join('\n');
    throw violation;
  }
}

export function shown(value: unknown): string {
  return inert(shortened(jsonOf(value), LINE_LENGTH_MAX));
}
