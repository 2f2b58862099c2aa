/*
 * Converts the rows of the inbox to operations. A row can hold anything, because applications may insert into the table.
 * A conversion that threw, or blocked the thread until its lease ended, would do so again in each process that takes over.
 */

import { isWellFormedString } from '../../../../../actors/encoding/plain-data.ts';
import { checkOption } from '../../../../../actors/support/options.ts';
import { hasMoreContainers, roundingProblemIn } from '../../../../support/json-text.ts';
import { DataCodec } from '../../../data/codec/data-codec.ts';
import { inputDigestOf } from '../../../data/input-digest.ts';
import { keyedOperation } from '../../../data/key-record.ts';
import { fitsJournal, readValue } from '../../../data/records.ts';
import { DATA_BYTES_MAX } from '../../../data/user-data.ts';
import { ACTOR_ID } from '../../../logic/addressing.ts';
import { AN_EVENT, checkNotStopEvent } from '../../../logic/responses.ts';
import { describeThrown } from '../../../logic/thrown.ts';
import { type ActorKey, keyOf } from '../../../messages/addresses.ts';
import type { StartOperation } from '../../../messages/operations/start.ts';
import { OPERATION, type Operation, withTrace } from '../../../messages/operations.ts';
import { rejectedOperation } from '../../../shard/delivery/stored-operations.ts';
import type { InboxRow } from '../database.ts';

type JsonRow = Exclude<InboxRow, { readonly kind: 'packed' }>;

/** The limit of the SQL functions. A dead letter keeps this much of a row. */
const CONTENT_LENGTH_MAX = 4 * 1024 * 1024;
/** The time to pack an event and to compute its digest depends mostly on the number of its objects and arrays. */
const CONTAINERS_MAX = 250_000;
/** Larger packed data is left to an executor to decode, where the time does not endanger the lease. */
const DECODED_BYTES_MAX = 1024 * 1024;
/** Limits the names and the event type of a dead letter, and the other short strings of a row. */
const NAME_LENGTH_MAX = 1024;

const codec = new DataCodec(undefined, { isLenient: true });

/** What is known about a row so far, for its dead letter. */
interface Labels {
  machine?: unknown;
  id?: unknown;
  type?: unknown;
}

/** Applies the application's schemas. Only the thread of the application has one. */
export interface Validator {
  readonly schemas: ReadonlyMap<string, unknown>;
  pack(key: ActorKey, what: 'event' | 'input', value: unknown): Uint8Array;
}

/** Returns the operation of a row, or one that becomes a dead letter with the row's content. Never throws. */
export function operationOf(row: InboxRow, validator?: Validator): Operation {
  const labels: Labels = {};
  try {
    if (row.kind === 'packed' && row.problem !== undefined) {
      try {
        // An unencrypted row still names its actor, by which an erasure finds the dead letter.
        unpacked(row.operation, labels);
      } catch {}
      throw new Error(row.problem);
    }
    const operation =
      row.kind === 'packed' ? unpacked(row.operation, labels) : parsed(row, labels, validator);
    checkOption(ACTOR_ID, operation.id, 'id');
    if (!isName(operation.machine)) throw new Error('machine: expected the name of an exported machine');
    if (operation.kind === 'start' && !fitsJournal(keyOf(operation), false))
      throw new Error(
        'id: expected a shorter id, which fits into a journal key with the name of the machine',
      );
    return operation;
  } catch (error) {
    const { machine, id, type } = labels;
    const event = {
      type: isName(type) ? type : 'synod.rejected',
      problem: describeThrown(error),
      ...(row.kind === 'packed'
        ? { bytes: row.operation?.subarray(0, CONTENT_LENGTH_MAX) }
        : { json: row.json?.slice(0, CONTENT_LENGTH_MAX) }),
    };
    return rejectedOperation(isName(machine) ? machine : '', isName(id) ? id : '', codec.pack(event));
  }
}

function parsed(
  { kind, machine, actor: id, json }: JsonRow,
  labels: Labels,
  validator?: Validator,
): Operation {
  const isStart = kind === 'start' || kind === 'unknown';
  Object.assign(labels, { machine, id, type: isStart ? 'synod.start' : undefined });
  if (kind === 'undecodable')
    throw new Error(
      "the row has text that PostgreSQL cannot convert to UTF-8, and which appears here with octal escapes. Convert it first, as with convert_from(bytes, 'LATIN1')",
    );
  if (!isStart && kind !== 'send' && kind !== 'keyed')
    throw new Error('the row has an unknown kind. Use the functions send and start of the schema');
  if (json !== null && (json.length > CONTENT_LENGTH_MAX || hasMoreContainers(json, CONTAINERS_MAX)))
    throw new Error(
      `the JSON has more than ${CONTENT_LENGTH_MAX} bytes, or ${CONTAINERS_MAX} objects and arrays. Store it in a table, and send its key`,
    );
  const value: unknown = json === null ? undefined : JSON.parse(json);
  const [key, data] = kind === 'keyed' && Array.isArray(value) ? value : [undefined, value];
  if (!isStart) {
    labels.type = data?.type;
    checkOption(AN_EVENT, data, 'event');
    checkNotStopEvent(data);
  }
  const problem = roundingProblemIn(json ?? '', false);
  if (problem !== undefined) throw new Error(`${problem}, as with a cast to text`);
  // Only events can be dead letters. This one becomes one, because its actor does not exist.
  if (kind === 'unknown')
    return { kind: 'post', machine, id, data: codec.pack({ type: 'synod.start', input: data }), path: [] };
  const checked = validator?.schemas.has(machine)
    ? validator.pack([machine, id], isStart ? 'input' : 'event', data)
    : undefined;
  const packed = checked ?? codec.pack(data);
  if (kind === 'start') return { kind, machine, id, data: packed };
  if (kind === 'send') return { kind: 'post', machine, id, data: packed, path: [] };
  checkOption(ACTOR_ID, key, 'idempotency_key');
  const unparsed = checked && { caller: undefined, data: codec.pack(data) };
  return keyedOperation({ machine, id, data: packed }, key, 'acceptance', unparsed);
}

/** Accepts only the operations and the fields that the `transaction` option writes. */
function unpacked(bytes: Uint8Array, labels: Labels): Operation {
  const invalid = (): Error =>
    new Error('the row was not written by Synod. Use the functions send and start of the schema');
  // The other fields of an operation are small.
  if (bytes.byteLength > DATA_BYTES_MAX + DECODED_BYTES_MAX) throw invalid();
  const operation = readValue(bytes, OPERATION)!;
  const { kind, machine, id, trace } = operation;
  Object.assign(labels, { machine, id });
  if (kind === 'stop') return { kind, machine, id };
  if (kind === 'erase') return { kind: 'stop', machine, id, erases: true };
  if (kind !== 'start' && kind !== 'send' && kind !== 'post' && kind !== 'keyed') throw invalid();
  const { data } = operation;
  if (!(data instanceof Uint8Array) || data.byteLength > DATA_BYTES_MAX) throw invalid();
  const value = data.byteLength <= DECODED_BYTES_MAX ? codec.unpack(data) : undefined;
  if (kind !== 'start') {
    labels.type = Object(value).type;
    checkNotStopEvent(value);
  }
  const isTraced =
    trace && [trace.traceId, trace.spanId, trace.state || '-'].every(isName) && Number.isInteger(trace.flags);
  const traced = (checked: Operation): Operation => withTrace(checked, isTraced ? trace : undefined);
  if (kind === 'start') return traced({ kind, machine, id, data, ...comparisonOf(operation) });
  if (kind !== 'keyed') return traced({ kind, machine, id, data, path: [] });
  const { hash, digest } = operation;
  if (![hash, digest].every((part) => typeof part === 'string' && /^[\w-]{1,64}$/.test(part)))
    throw invalid();
  return traced({ kind, machine, id, data, hash, digest, awaits: 'acceptance' });
}

function comparisonOf({ inputDigest, keepsExisting }: StartOperation): Partial<StartOperation> {
  if (!isName(inputDigest)) return {};
  return { inputDigest, ...(keepsExisting === true && { keepsExisting }) };
}

/** Adds the digest of the input to the operation of a row, if SQL has written that row to start an actor. */
export function withInputDigest(operation: Operation, row: InboxRow): Operation {
  if (operation.kind !== 'start' || row.kind === 'packed') return operation;
  // The operation has the result of a schema, which may add a different default each time.
  const input: unknown = row.json === null ? undefined : JSON.parse(row.json);
  return { ...operation, inputDigest: inputDigestOf(codec.pack(input)) };
}

function isName(value: unknown): value is string {
  return isWellFormedString(value) && value !== '' && value.length <= NAME_LENGTH_MAX;
}
