/*
 * A proxy that speaks HTTP/1.0 to the server passes a cut stream on as a complete one, so a last line marks its true end.
 * Scripts that do not ask for that line do not get it, and a client expects it only if the server confirms it.
 */

/** In a request, asks for the marker. In a response, says that the stream ends with it, or with an error. */
export const END_HEADER = 'synod-end-marker';
export const END_HEADERS = { [END_HEADER]: '1' } as const;
export const END_LINE = '{"end":true}';
