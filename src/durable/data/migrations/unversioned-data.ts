/*
 * Needed by the data of format 4, whose values have no format byte. Such values stay in a journal after its conversion.
 */
import { Buffer } from 'node:buffer';
import { addExtension, Unpackr } from 'msgpackr/pack';
import { SynodError } from '../../../../actors/support/errors.ts';
import { isObject } from '../../../../actors/support/realms.ts';
import { type RemoteActor, referenceTo } from '../../logic/remote-actor.ts';

const SYNOD_ERROR_TYPE = 0x53;
const ACTOR_TYPE = 0x54;
const ERROR_TYPE = 0x55;

const ERRORS = { TypeError, RangeError, SyntaxError, ReferenceError, EvalError, URIError };

type StoredError = [
  name: string,
  message: unknown,
  stack: unknown,
  cause: unknown,
  errors: unknown,
  simple: object,
];
type StoredSynodError = [code: `SYNOD_${string}`, name: string, message: string, stack: string];

const unpackr = new Unpackr({ useRecords: true, moreTypes: true, mapsAsObjects: false, copyBuffers: true });
let actorsRead = 0;

export function unpackUnversioned(bytes: Uint8Array): {
  readonly value: unknown;
  readonly hasReferences: boolean;
} {
  // msgpackr extensions are global. Registering them here, for reading only, avoids affecting processes that
  // have no data of format 4, and prevents the application's own extensions from decoding these types.
  addExtension({ type: SYNOD_ERROR_TYPE, read: readSynodError });
  addExtension({ type: ACTOR_TYPE, read: readActor });
  addExtension({ type: ERROR_TYPE, read: readError });
  const before = actorsRead;
  // msgpackr decodes binary values to the class of its source. Use a Buffer, as the on-disk journal does, so
  // that actors still receive Buffers.
  const value: unknown = unpackr.unpack(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  return { value, hasReferences: actorsRead !== before };
}

function readActor([machine, id, ...path]: string[]): RemoteActor | undefined {
  if (machine === undefined || id === undefined) return undefined;
  actorsRead += 1;
  return referenceTo(machine, id, path);
}

function readSynodError([code, name, message, stack]: StoredSynodError): SynodError {
  return Object.assign(new SynodError(code, message), { name, stack });
}

function readError([name, message, stack, cause, errors, simple]: StoredError): Error {
  const options = cause === undefined ? {} : { cause };
  const Class =
    typeof name === 'string' && Object.hasOwn(ERRORS, name) ? ERRORS[name as keyof typeof ERRORS] : Error;
  const isAggregate = isObject(errors) && Symbol.iterator in errors;
  const error = isAggregate
    ? new AggregateError(errors as Iterable<unknown>, '', options)
    : new Class('', options);
  error.message = message as string;
  if (error.name !== name)
    Object.defineProperty(error, 'name', { value: name, configurable: true, writable: true });
  // Validation errors often have an `errors` object keyed by field, which the AggregateError constructor
  // rejects.
  if (!isAggregate && errors !== undefined) Object.assign(error, { errors });
  return Object.assign(error, simple, { stack });
}
