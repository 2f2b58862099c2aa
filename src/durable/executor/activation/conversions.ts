// Converts between the events of machines and the operations that a shard stores.

import type { EventObject } from 'xstate';
import { BadOptionError, isSynodError, type SynodError } from '../../../../actors/support/errors.ts';
import { inputDigestOf } from '../../data/input-digest.ts';
import { fitsJournal } from '../../data/records.ts';
import { DATA_BYTES_MAX, EVENT, type PackOptions, type UserData } from '../../data/user-data.ts';
import { type Command, isCommand, PackedInput } from '../../logic/commands.ts';
import { DataLossError, isDataLoss } from '../../logic/errors.ts';
import { type Outgoing, RemoteActor } from '../../logic/remote-actor.ts';
import { checkNotStopEvent, isStopEvent, REPLY_TO, RESPONSE, type Response } from '../../logic/responses.ts';
import { asRejection, errorOfRejection, isRejection } from '../../logic/retry/attempt.ts';
import { ATTEMPT_ENDED } from '../../logic/retry/attempt-host.ts';
import { HEADROOM_BYTES } from '../../logic/steps/room.ts';
import { describeThrown } from '../../logic/thrown.ts';
import type { ActorKey, ChildPath, Watcher } from '../../messages/addresses.ts';
import { isInvocationPath, keyOf, machineOf, ownerOf } from '../../messages/addresses.ts';
import { isOutcome, isSnapshotOfChild } from '../../messages/child-events.ts';
import type { SentReport } from '../../messages/executor-messages.ts';
import { type InputOperation, partiesOf } from '../../messages/operations/input.ts';
import type { StartOperation } from '../../messages/operations/start.ts';
import type { Operation } from '../../messages/operations.ts';
import { isInput, type MachineOperation } from '../../messages/operations.ts';
import type { Delivery, Input } from '../instance/family.ts';
import type { UserCode } from '../module/machines-module.ts';
import { parse } from '../module/validation.ts';

const INPUT: PackOptions = { pathOf: (path) => ['input', ...path] };
const REPLY: PackOptions = { pathOf: ([, ...path]) => ['reply', ...path], isResult: () => true };

interface InputStorage {
  readonly data: UserData;
  readonly isDurable: boolean;
}

/** No timer has this number. */
const NO_TIMER = 0;
/** Limits the type of an event that is reported without its data. */
const TYPE_LENGTH_MAX = 1000;

/**
 * Returns the unpacked input or event of an operation.
 * @throws Error if a codec is missing or throws.
 */
export function deliveryOf(
  operation: MachineOperation,
  outgoing: Outgoing & { readonly data: UserData },
): Delivery {
  const { data } = outgoing;
  if (operation.kind === 'start') return { input: data.unpack(operation.data) };
  const { path } = operation;
  if (operation.kind === 'timer') return { path, timer: operation.timer };
  // An in-memory actor's input that could not be packed is skipped.
  if (operation.data === undefined && isInput(operation)) return { path, timer: NO_TIMER };
  const parties = isInput(operation) ? partiesOf(operation) : undefined;
  let event = data.eventOf(operation);
  // An older mailbox may hold this event from a caller or another actor.
  if (isStopEvent(event) && !isInput(operation)) return { path, timer: NO_TIMER };
  if (operation.kind === 'ask' && operation.requester !== undefined) {
    const replyTo = new RemoteActor(...keyOf(operation), operation.requester.path, outgoing);
    // A codec may have frozen the event.
    event = Object.assign(Object.isExtensible(event) ? event : { ...event }, { [REPLY_TO]: replyTo });
  }
  return { path, event, child: parties?.sender, receiver: parties?.receiver };
}

/**
 * Applies the schemas to a delivery whose sender could not.
 * @throws Error if they do not accept the input of a start.
 */
export function checkedDelivery(
  key: ActorKey,
  delivery: Delivery,
  { code, data }: { readonly code: Pick<UserCode, 'schemas'>; readonly data: UserData },
): Delivery {
  const schemas = code.schemas.get(machineOf(key));
  if (schemas === undefined) return delivery;
  if ('input' in delivery) return { input: parse(schemas, key, 'input', delivery.input) };
  if (!('event' in delivery) || delivery.path.length > 0) return delivery;
  try {
    return { ...delivery, event: parse(schemas, key, 'event', delivery.event) as EventObject };
  } catch (error) {
    return { path: delivery.path, timer: NO_TIMER, rejection: data.packThrown(error) };
  }
}

/**
 * Returns the operation with which an input passes through the mailbox of its own actor.
 * @param onChange Called if the operation holds another result or error than the input, and must be delivered instead.
 * @throws Error if the event cannot be stored.
 */
export function operationOfInput(
  key: ActorKey,
  input: Input,
  { data, isDurable }: InputStorage,
  onChange?: () => void,
): InputOperation {
  const [machine, id] = key;
  if ('timer' in input)
    return {
      kind: 'timer',
      machine,
      id,
      data: data.tryPack(input.delayed),
      path: input.path,
      timer: input.timer,
    };
  const { event, path, child: sender, receiver } = input;
  const parties = { sender, receiver };
  if ((isDurable || data.isStrict) && (isOutcome(event) || event.type === ATTEMPT_ENDED))
    return {
      kind: 'outcome',
      machine,
      id,
      data: packEnding(key, event, { data, isDurable }, onChange),
      path,
      parties,
    };
  // Do not check child snapshots for data loss: an observable's snapshot contains its subscription, which
  // XState does not persist either.
  const isChecked = isDurable && !isSnapshotOfChild(event);
  const bytes = isChecked ? data.pack(key, event, EVENT) : data.tryPack(event);
  const kind =
    isOutcome(event) || isSnapshotOfChild(event) || event.type === ATTEMPT_ENDED ? 'outcome' : 'input';
  return { kind, machine, id, data: bytes, path, parties };
}

/** Packs the end of a child or an attempt. A result that cannot be stored becomes a rejection that fails the actor. */
function packEnding(
  key: ActorKey,
  ending: EventObject,
  { data, isDurable }: InputStorage,
  onChange?: () => void,
): Uint8Array | undefined {
  const isResult = !isRejection(ending);
  const thrown = isResult ? undefined : errorOfRejection(ending);
  const redacted = isResult ? undefined : data.redactThrown(thrown);
  const event = Object.is(redacted, thrown) ? ending : asRejection(ending, redacted);
  if (event !== ending) onChange?.();
  const onLoss: PackOptions['onLoss'] = ({ lacks }) => {
    // The context would reject an instance or a getter, but accepts its copy.
    if (lacks === 'methods' && data.isStrict) onChange?.();
  };
  try {
    return data.pack(key, event, { ...EVENT, isResult: () => isResult, onLoss, onGetter: onChange });
  } catch (error) {
    // An in-memory actor receives the event itself, however large it is.
    if (!isDurable && !isDataLoss(error)) return undefined;
    onChange?.();
    const copy = data.copyThrown(isResult ? error : redacted, DATA_BYTES_MAX - HEADROOM_BYTES);
    return data.pack(key, { ...asRejection(event, copy), ...(isResult && { isFatal: true }) }, EVENT);
  }
}

/**
 * Converts an event that a machine has sent to a report for the shard.
 * @param failSender Undefined between macrosteps.
 * @throws Error if the input of a start or the event of a request cannot be stored.
 * @throws DataLossError if an event other than a reply would change, and there is no macrostep to fail.
 */
export function reportOfSent(
  to: ActorKey,
  event: EventObject,
  path: ChildPath,
  data: UserData,
  isForFunction: boolean,
  warn: (warning: SynodError) => void,
  failSender: ((error: Error) => void) | undefined,
): SentReport {
  const [machine, id] = to;
  const report = (kind: SentReport['kind'], packed: Uint8Array): SentReport => ({
    kind,
    operation: { kind: 'post', machine, id, data: packed, path },
  });
  if (isCommand(event))
    return { kind: 'sent', operation: operationOfCommand(data, to, event, isForFunction) };
  try {
    checkNotStopEvent(event);
    return report('sent', data.pack(to, event, event.type === RESPONSE ? REPLY : EVENT));
  } catch (cause) {
    const problem = `cannot be sent (${describeThrown(cause)})`;
    const error = isSynodError(cause) ? cause : new DataLossError(to.join('/'), 'an event', problem);
    if (!isDataLoss(cause)) warn(error);
    else if (failSender !== undefined) failSender(error);
    else if (!isInvocationPath(path)) throw error;
    if (!isInvocationPath(path))
      return report('unsent', data.tryPack({ type: event.type.slice(0, TYPE_LENGTH_MAX) })!);
    // The invocation would otherwise wait forever for this reply.
    const isUnstored = (event as Response).kind === 'reply';
    const rejection: Response = {
      type: RESPONSE,
      kind: 'replyWithError',
      value: error,
      ...(isUnstored && { isUnstored }),
    };
    return report('sent', data.tryPack(rejection)!);
  }
}

/** Returns the fields of a start that depend on its input. */
function packInput(
  data: UserData,
  to: ActorKey,
  input: unknown,
  isForFunction: boolean,
): Pick<StartOperation, 'data' | 'inputDigest'> {
  const isPacked = input instanceof PackedInput;
  const bytes = isPacked ? input.bytes : data.pack(to, input, INPUT);
  if (!isForFunction) return { data: bytes };
  return { data: bytes, inputDigest: isPacked ? inputDigestOf(bytes) : data.digestOfInput(input, bytes) };
}

function operationOfCommand(
  data: UserData,
  to: ActorKey,
  command: Command,
  isForFunction: boolean,
): Operation {
  const { by } = command;
  const [machine, id] = to;
  const watcher: Watcher = { machine: by.machine, id: by.id, path: by.path };
  switch (command.type) {
    case 'synod.start':
      return {
        kind: 'start',
        machine,
        id,
        ...packInput(data, to, command.input, isForFunction),
        ...(isForFunction && command.keepExisting && { keepsExisting: true }),
        owner: command.isCall && ownerOf(watcher),
        ...(command.isCall && { caller: keyOf(watcher) }),
      };
    case 'synod.probe':
      return { kind: 'probe', machine, id, occurrence: [by.id, command.dueAt] };
    case 'synod.cancelCallee':
      return { kind: 'cancel', machine, id, caller: watcher, isAwaited: true };
    case 'synod.request': {
      checkNotStopEvent(command.event);
      const request = data.pack(to, { ...command.event, [REPLY_TO]: by }, EVENT);
      return { kind: 'post', machine, id, data: request, path: [], requester: watcher };
    }
    default: {
      const expected = isForFunction ? command.expected : undefined;
      return {
        kind: command.type === 'synod.watch' ? 'watch' : 'unwatch',
        machine,
        id,
        watcher: { ...watcher, isCall: command.isCall, ...(command.isProtected && { isProtected: true }) },
        ...(expected && { inputDigest: packInput(data, to, expected.input, true).inputDigest }),
      };
    }
  }
}

/**
 * Checks that an actor can be started, because a machine does not wait for the shard to accept the start.
 * @throws BadOptionError if the machine is unknown, or if the key is too long for any kind of journal.
 */
export function checkActorKey(key: ActorKey, machines: ReadonlyMap<string, unknown>): void {
  const [machine, id] = key;
  if (!machines.has(machine)) {
    const names = [...machines.keys()].join("', '");
    throw new BadOptionError('machine', machine, `the name of an exported machine: '${names}'`);
  }
  if (!fitsJournal(key, true))
    throw new BadOptionError(
      'id',
      id,
      'a shorter id, which fits into a journal key with the name of the machine',
    );
}
