/** No built-in protocol starts with this, and the name of a program has no spaces. */
const PREFIX = 'program ';

/** Returns what handshakes and data folders call a user's program, so that it never counts as a built-in protocol. */
export function protocolOfProgram(name: string): string {
  return PREFIX + name;
}

/** Reverses {@link protocolOfProgram}. Returns undefined for a built-in protocol. */
export function programNameIn(protocol: string): string | undefined {
  return protocol.startsWith(PREFIX) ? protocol.slice(PREFIX.length) : undefined;
}
