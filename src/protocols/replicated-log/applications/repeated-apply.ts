/* Tests whether an `apply` is deterministic, by running it a second time against a recording of the first. */

import { isDeepStrictEqual } from 'node:util';
import { plainCopy } from '../../../../actors/encoding/plain-data.ts';
import { currentAmbient } from '../../../../actors/platform/ambient.ts';
import { isError } from '../../../../actors/support/realms.ts';
import type {
  Application,
  ApplicationState,
} from '../../../../machines/replication/application/application.ts';

type Outcome = { readonly value: unknown } | { readonly thrown: unknown };

/** One use of the state. `next` advances a scan. */
interface Access {
  readonly call: readonly [method: string, ...values: unknown[]];
  readonly outcome: Outcome;
}

type Perform = (call: Access['call'], work: () => unknown) => unknown;

export interface Repeated {
  /** That of the first run, which has changed the state. */
  readonly outcome: Outcome;
  /** Set if `apply` is not deterministic. It quotes no values, because they would differ when the seed is replayed. */
  readonly difference: string | undefined;
}

const CAUSES = 'Look for a variable outside `state`';

export function applyTwice(application: Application, operation: unknown, state: ApplicationState): Repeated {
  const original = copyOf(operation);
  const random = currentAmbient()?.random;
  const accesses: Access[] = [];
  const record: Perform = (call, work) => {
    const outcome = outcomeOf(work);
    accesses.push({
      call: call.map(copyOf) as never,
      outcome: 'value' in outcome ? { value: copyOf(outcome.value) } : outcome,
    });
    return resultOf(outcome);
  };
  const outcome = outcomeOf(() => application.apply(operation, through(record, state)));
  const first = comparable(outcome);

  let repeated = 0;
  let deviation: Access['call'] | undefined;
  const repeat: Perform = (call) => {
    const access = accesses[repeated++];
    if (deviation === undefined && isDeepStrictEqual(call.map(copyOf), access?.call))
      return resultOf(access!.outcome);
    deviation ??= call;
    throw new Error('this run differs from the first');
  };
  if (random !== undefined) random.position = 0;
  const second = comparable(outcomeOf(() => application.apply(original, through(repeat, state))));
  deviation ??= accesses[repeated]?.call;
  const compare = (): string | undefined => {
    const again = 'A second run, with the same operation and state,';
    if (deviation !== undefined) return `${again} differed in a call of state.${deviation[0]}. ${CAUSES}`;
    return isDeepStrictEqual(first, second) ? undefined : `${again} had another result. ${CAUSES}`;
  };
  return { outcome, difference: compare() };
}

export function resultOf(outcome: Outcome): unknown {
  if ('thrown' in outcome) throw outcome.thrown;
  return outcome.value;
}

/** Returns a state that leaves each access to `perform`. */
function through(perform: Perform, state: ApplicationState): ApplicationState {
  return {
    position: state.position,
    restoreFloor: state.restoreFloor,
    get elapsedMs() {
      return state.elapsedMs;
    },
    get: (key) => perform(['get', key], () => state.get(key)),
    put: (key, value) => void perform(['put', key, value], () => state.put(key, value)),
    delete: (key) => void perform(['delete', key], () => state.delete(key)),
    scan(prefix, from) {
      let entries: Iterator<unknown>;
      perform(['scan', prefix, from], () => {
        entries = state.scan(prefix, from);
      });
      return Iterator.from<readonly [string, unknown]>({
        next: () => perform(['scan'], () => entries.next()) as IteratorResult<readonly [string, unknown]>,
        return: () => {
          perform(['scan'], () => void entries.return?.());
          return { done: true, value: undefined };
        },
      });
    },
  };
}

function outcomeOf(work: () => unknown): Outcome {
  try {
    return { value: work() };
  } catch (thrown) {
    return { thrown };
  }
}

function comparable(outcome: Outcome): unknown {
  if ('value' in outcome) return { value: copyOf(outcome.value) };
  const { thrown } = outcome;
  return isError(thrown)
    ? [thrown.message, Reflect.get(thrown, 'code'), copyOf(Reflect.get(thrown, 'data'))]
    : [copyOf(thrown)];
}

/** The replica rejects data that is not plain, and says why. */
function copyOf(value: unknown): unknown {
  const outcome = outcomeOf(() => plainCopy(value));
  return 'value' in outcome ? outcome.value : 'not plain';
}
