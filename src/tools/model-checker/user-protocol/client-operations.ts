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
import { type EndCall, type Ending, HistoryRecorder, type Outcome } from '../../checks/history.ts';
import type { Call } from '../../checks/linearizability/calls.ts';
import { endingFor } from '../../checks/linearizability/custom-model.ts';
import {
  type AnyAction,
  anyActionOf,
  checkLinearizability,
} from '../../checks/linearizability/linearizability.ts';
import { textOf, toValue } from '../../checks/values.ts';
import { READS } from '../../simulation/user-protocol/call-recorder.ts';
import type { ClientOperation, ProtocolDefinition } from '../../simulation/user-protocol/definition.ts';
import { BadProtocolError, located, userLocationOf } from '../../simulation/user-protocol/mistakes.ts';
import { clientOf, type ModelOperation } from '../protocol-model.ts';

const OPERATION = required(
  optionsOf<ClientOperation>({
    to: required(text),
    message: MESSAGE,
    call: optionsOf<NonNullable<ClientOperation['call']>>({
      f: required(text),
      key: anything,
      value: anything,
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

/** An action that remembers its response, so that a history can be drawn. */
type EndedAction = AnyAction & { readonly ending?: Ending };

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
        throw new BadOptionError(
          'model',
          model,
          `'register', 'kv' or your own model, because ${name} has a call`,
        );
      if ([...READS, 'cas'].includes(operation.call.f) && operation.result === undefined)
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

  /** Implements `UserProtocolModel.draw`. */
  draw(calls: readonly (Call<AnyAction> | undefined)[]): string {
    const recorder = new HistoryRecorder();
    const events = calls.flatMap((call, process) => {
      if (call === undefined) return [];
      let end: EndCall;
      const invoke = () => {
        end = recorder.invoke({ ...this.all[process]!.call!, process });
      };
      const complete = () => end('ok', (call.action as EndedAction).ending);
      return [
        { at: call.invoked, record: invoke },
        ...(call.completed === Number.POSITIVE_INFINITY ? [] : [{ at: call.completed, record: complete }]),
      ];
    });
    for (const { record } of events.sort((a, b) => a.at - b.at)) record();
    const { drawing } = checkLinearizability(recorder.history, this.#model!).violations[0]!;
    // The legend refers to the lines of a history file.
    return drawing.replace(/^line \S+ /gm, '');
  }

  #adapt({ to, message, call, result }: ClientOperation, index: number): ModelOperation {
    const operation: ModelOperation = {
      name: showMessage(message),
      role: to.slice(to.indexOf('/') + 1),
      of: to.includes('/') ? [nodeOf(to as Address)] : this.#nodes,
      client: clientOf(index),
      message,
      ...(call?.key !== undefined && { key: textOf(toValue(call.key)) }),
      unanswered: this.#actionOf(index, 'info', {}),
      outcomeOf: (response) => {
        // A client ignores `refused`, which comes from a full mailbox.
        if (response.to !== operation.client || response.message.type === 'refused') return undefined;
        const { outcome = 'ok', ...ending } = guarded(`operations[${index}]`, () => {
          const interpreted = result === undefined ? {} : result(response.message);
          checkOption(RESULT, interpreted, 'result');
          if (READS.includes(call?.f ?? '') && (interpreted.outcome ?? 'ok') === 'ok')
            checkOption(READ_VALUE, interpreted.value, `the value of ${showMessage(response.message)}`);
          return interpreted;
        });
        return outcome === 'info' ? 'unknown' : (this.#actionOf(index, outcome, ending) ?? 'nothing');
      },
    };
    return operation;
  }

  #actionOf(index: number, outcome: Outcome, given: Ending): EndedAction | undefined {
    const ending = endingFor(this.#model, given);
    const { call } = this.all[index]!;
    if (!call) return undefined;
    return guarded(`operations[${index}]`, () => {
      const recorder = new HistoryRecorder();
      recorder.invoke({ ...call, process: index })(outcome, ending);
      const { history } = recorder;
      const action = anyActionOf(this.#model!, history, history.operations[0]!);
      return action && { ...action, ending };
    });
  }
}

function guarded<Result>(name: string, run: () => Result): Result {
  try {
    return run();
  } catch (cause) {
    if (!isError(cause)) throw cause;
    const problem = `${name} has a mistake: ${cause.message.replace(/^history:\d+: /, '')}`;
    throw new BadProtocolError(located(userLocationOf(cause), problem), { cause });
  }
}
