import { type Address, nodeOf } from '../../../../actors/core/address.ts';
import { BadOptionError } from '../../../../actors/support/errors.ts';
import {
  anything,
  callback,
  checkOption,
  flag,
  oneOf,
  optionsOf,
  required,
  text,
} from '../../../../actors/support/options.ts';
import { isError } from '../../../../actors/support/realms.ts';
import { MESSAGE } from '../../../cluster/programs/program-cluster.ts';
import { showMessage } from '../../../traces/show-contents.ts';
import { type EndCall, type Ending, type History, HistoryRecorder, PROCESS } from '../../checks/history.ts';
import { endingFor, isCustomModel } from '../../checks/linearizability/custom-model.ts';
import { checkerOf } from '../../checks/models.ts';
import { textOf, toValue } from '../../checks/values.ts';
import {
  ANY_MODEL,
  isReadingTransaction,
  READS,
  sessionOf,
} from '../../simulation/user-protocol/call-recorder.ts';
import type {
  ClientCall,
  ClientOperation,
  ProtocolDefinition,
} from '../../simulation/user-protocol/definition.ts';
import {
  BadProtocolError,
  located,
  userLocationOf,
  withoutLines,
} from '../../simulation/user-protocol/mistakes.ts';
import { Violation } from '../../simulation/violation.ts';
import { clientOf, type ModelOperation, type Progress, type Success } from '../protocol-model.ts';

const OPERATION = required(
  optionsOf<ClientOperation>({
    to: required(text),
    message: MESSAGE,
    call: optionsOf<ClientCall>({
      f: required(text),
      key: anything,
      value: anything,
      session: PROCESS,
    }),
    result: callback,
  }),
);

const RESULT = required(
  optionsOf<ReturnType<NonNullable<ClientOperation['result']>>>({
    outcome: oneOf(['ok', 'fail', 'info']),
    value: anything,
    applied: flag,
  }),
);
/** A misspelled field would otherwise count as a read of no value. */
const READ_VALUE = required({ ...anything, expected: 'the value that was read, or null for none' });

const READ_STEPS = required({
  ...anything,
  expected: 'the steps of the transaction, with the values that it has read',
});

/** The session of the operations that name none. */
const DEFAULT_SESSION = 0;

/** Adapts the `operations` of a user's protocol to the model checker. */
export class ClientOperations {
  readonly all: readonly ClientOperation[];
  readonly #model: ProtocolDefinition['model'];
  readonly #nodes: readonly string[];

  /** @throws BadOptionError if the operations are missing or invalid. */
  constructor({ operations, model }: ProtocolDefinition, nodes: readonly string[]) {
    const all =
      typeof operations === 'function' ? guarded('operations', () => operations(nodes)) : operations;
    if (!Array.isArray(all))
      throw new BadOptionError(
        'operations',
        all,
        "the requests that the model checker sends, in defineProtocol, such as [{ to: '0/server', message: { type: 'ping' } }]",
      );
    this.all = all;
    this.#model = model;
    this.#nodes = nodes;
    for (const [index, operation] of this.all.entries()) {
      const name = `operations[${index}]`;
      checkOption(OPERATION, { ...operation, call: operation?.call ?? undefined }, name);
      if (operation.call === undefined && model !== undefined)
        throw new BadOptionError(
          `${name}.call`,
          undefined,
          'the operation for the model, or null if it is none',
        );
      if (operation.call === undefined || operation.call === null) continue;
      if (model === undefined)
        throw new BadOptionError('model', model, `${ANY_MODEL}, because ${name} has a call`);
      const needsResult =
        [...READS, 'cas'].includes(operation.call.f) || isReadingTransaction(model, operation.call);
      if (needsResult && operation.result === undefined)
        throw new BadOptionError(
          `${name}.result`,
          undefined,
          'a function that returns the { value } or { applied } of a response',
        );
    }
    if (model !== undefined && this.all.every(({ call }) => call === null))
      throw new BadOptionError('model', model, 'no model unless an operation has a call');
  }

  /** Returns the first `count` operations. */
  first(count: number): ModelOperation[] {
    if (count > this.all.length)
      throw new BadOptionError(
        'operations',
        count,
        `at most ${this.all.length}, the number that the protocol lists`,
      );
    return this.all.slice(0, count).map((operation, index) => this.#adapt(operation, index));
  }

  /** Implements `UserProtocolModel.violationIn`. */
  violationIn(operations: readonly Progress[]): Violation | undefined {
    if (this.#model === undefined) return undefined;
    const { property, check } = checkerOf(this.#model);
    // The verdict `unknown` is no violation. Every run starts with a history in which nothing has succeeded.
    const [anomaly] = check(this.#historyOf(operations)).violations;
    if (anomaly === undefined) return undefined;
    // A drawing refers to the lines of a history file.
    const drawing = anomaly.drawing.replace(/line \d+-\d*, (?=process )| \(line \d+\)/g, '');
    return new Violation(property === 'linearizability' ? 'linearizable' : property, drawing);
  }

  #historyOf(operations: readonly Progress[]): History {
    const recorder = new HistoryRecorder();
    const events: { readonly at: number; record(): void }[] = [];
    for (const [index, progress] of operations.entries()) {
      if (!this.all[index]!.call) continue;
      const invoke = (): EndCall => this.#invoke(recorder, index);
      switch (progress.kind) {
        case 'ahead':
          break;
        case 'failed':
          // No model depends on when an operation has failed, so states do not store that.
          invoke()('fail');
          break;
        case 'answered': {
          let end: EndCall;
          const start = (): void => {
            end = invoke();
          };
          const { ending } = progress.action as Success;
          events.push(
            { at: progress.invoked, record: start },
            { at: progress.completed, record: () => end('ok', ending) },
          );
          break;
        }
        default:
          events.push({ at: progress.invoked, record: () => invoke()('info') });
      }
    }
    for (const { record } of events.sort((a, b) => a.at - b.at)) record();
    return recorder.history;
  }

  #invoke(recorder: HistoryRecorder, index: number): EndCall {
    const { session: _, ...call } = this.all[index]!.call!;
    return recorder.invoke({ ...call, process: this.#sessionOf(index) ?? index });
  }

  #sessionOf(index: number): ModelOperation['session'] {
    const { call } = this.all[index]!;
    return call ? sessionOf(this.#model!, call, DEFAULT_SESSION) : undefined;
  }

  #adapt({ to, message, call, result }: ClientOperation, index: number): ModelOperation {
    const name = `operations[${index}]`;
    // With the earlier calls, the model also rejects a value that must be unique and is not.
    const started = this.all.slice(0, index + 1).map((_, invoked): Progress => ({ kind: 'asked', invoked }));
    guarded(name, () => this.#validate(started));
    const session = this.#sessionOf(index);
    const operation: ModelOperation = {
      name: showMessage(message),
      role: to.slice(to.indexOf('/') + 1),
      of: to.includes('/') ? [nodeOf(to as Address)] : this.#nodes,
      client: clientOf(index),
      message,
      ...(session !== undefined && { session }),
      unanswered: undefined,
      outcomeOf: (response) => {
        // A client ignores `refused`, which comes from a full mailbox.
        if (response.to !== operation.client || response.message.type === 'refused') return undefined;
        return guarded(name, () => {
          const interpreted = result === undefined ? {} : result(response.message);
          checkOption(RESULT, interpreted, 'result');
          const { outcome = 'ok', ...ending } = interpreted;
          if (outcome === 'info') return 'unknown';
          if (outcome === 'fail' || !call) return 'nothing';
          const option = `the value of ${showMessage(response.message)}`;
          if (READS.includes(call.f)) checkOption(READ_VALUE, ending.value, option);
          if (isReadingTransaction(this.#model!, call)) checkOption(READ_STEPS, ending.value, option);
          const action = successOf(endingFor(this.#model, ending));
          const unstarted = started.map((): Progress => ({ kind: 'ahead' }));
          this.#validate(unstarted.with(index, { kind: 'answered', invoked: 0, completed: 1, action }));
          return action;
        });
      },
    };
    return operation;
  }

  /** @throws BadHistoryError if the model cannot interpret the operations. A custom model accepts any. */
  #validate(operations: readonly Progress[]): void {
    if (this.#model === undefined) return;
    const history = this.#historyOf(operations);
    if (!isCustomModel(this.#model)) checkerOf(this.#model).check(history);
  }
}

function successOf(ending: Ending): Success {
  const { value, applied } = ending;
  const text = `${value === undefined ? '' : textOf(toValue(value))} ${applied}`;
  return { kind: 'success', ending, toJSON: () => text };
}

function guarded<Result>(name: string, run: () => Result): Result {
  try {
    return run();
  } catch (cause) {
    if (!isError(cause)) throw cause;
    const problem = `${name} has a mistake: ${withoutLines(cause.message)}`;
    throw new BadProtocolError(located(userLocationOf(cause), problem), { cause });
  }
}
