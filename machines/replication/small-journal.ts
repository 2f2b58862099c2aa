const MIB = 1024 * 1024;

/** The defaults let a journal keep up to a fifth of this for its store, to write that less often. */
const SMALL_BELOW_BYTES = 1024 * MIB;

/** The defaults of a protocol; for a journal that must stay small, with a store that is written sooner. */
export function defaultsFor<Settings extends { readonly writeBehindBytes: number }>(
  defaults: Settings,
  journalBytesMax = Number.POSITIVE_INFINITY,
): Settings {
  if (journalBytesMax >= SMALL_BELOW_BYTES) return defaults;
  if ('writeBehindMsMax' in defaults) return { ...defaults, writeBehindMsMax: 0, writeBehindBytes: MIB };
  return { ...defaults, ['logBytesMax' in defaults ? 'logBytesMax' : 'acceptedBytesMax']: 128 * MIB };
}
