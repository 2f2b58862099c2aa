/** The longer forms come first, because they contain the shorter ones. */
const VARYING_PARTS = new RegExp(
  [
    // A URL, an email address, and an IPv6 address.
    /\b[a-z][a-z+]*:\/\/[^\s'"<>)]*[^\s'"<>).,:;]/,
    /[\p{L}\d_.+-]+@[\p{L}\d_-]+(?:[.:][\p{L}\d_-]+)*/u,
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

/** Returns the message of a failure without its numbers, ids and addresses. */
export function patternOf(message: string, actorId: string): string {
  const masked = message.replace(VARYING_PARTS, '…');
  // A shorter id may be an ordinary word.
  return actorId.length < 3
    ? masked
    : masked.replace(/[\p{L}_-]+/gu, (word) => (word === actorId ? '…' : word));
}
