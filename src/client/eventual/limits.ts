/* The limits of the store's keys, values and server ids, for callers that validate their input before they connect. */
export { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../machines/eventual/encoding/operations.ts';
export { SERVER_ID_LIMIT } from '../../../machines/eventual/versions/origin.ts';
