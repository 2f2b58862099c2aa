/** The longer forms come first, because they contain the shorter ones. */
const VARYING_PARTS = new RegExp(
  [
    // A URL, an email address, and an IPv6 address.
    /\b[a-z][a-z+]*:\/\/[^\s'"<>)]*[^\s'"<>).,:;]/,
    /[\p{L}\d_.+-]+@[\p{L}\d_-]+(?:[.:][\p{L}\d_-]+)*/u,
    /\[[\da-f:]+\](?::\d+)?/,
    /(?<![\w:])(?:[\da-f]{0,4}:){2,8}[\da-f]{1,5}\b/,
    // The host in an error of Node.js.
    /(?<=\b(?:ENOTFOUND|EAI_AGAIN) )\S+/,
    // A word with a digit is a number, a time, an IPv4 address or an id.
    /(?:[\w-]+[.:])*[\w-]*\d[\w-]*(?:[.:,][\w-]+)*/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'giu',
);

/** Such an id, as in `cus_QwErTyUiOp`, may have no digit. */
const PREFIXED_ID = /\b[a-z]+_(?=[a-z]*[A-Z])[A-Za-z]{10,}\b/g;

/** Returns the message of a failure without its numbers, ids and addresses. */
export function patternOf(message: string, actorId: string): string {
  const masked = message.replace(VARYING_PARTS, '…').replace(PREFIXED_ID, '…');
  // A shorter id may be an ordinary word.
  return actorId.length < 3
    ? masked
    : masked.replace(/[\p{L}_-]+/gu, (word) => (word === actorId ? '…' : word));
}
