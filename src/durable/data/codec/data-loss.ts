/** The keys and indices that lead from the root of a value to one of its parts. */
export type Path = readonly (string | number)[];

/** Describes a part of a value that does not survive packing and unpacking unchanged. */
export interface DataLoss {
  /**
   * The location of the part. A Set member is identified by its index, and a Map value by its key if the key
   * is a string or a number. Any other part of a Map is identified by the index of its entry, followed by
   * `key` or `value`.
   */
  readonly path: Path;
  /** The value that changes, or the key of a property that is dropped. */
  readonly part: unknown;
  /** Describes the original part, for example 'a function' or 'an instance of Amount'. */
  readonly what: string;
  /** Describes the part after unpacking, for example 'undefined' or 'a plain object'. */
  readonly becomes: string;
  /**
   * What the copy lacks.
   *
   * - `errorDetail`: the subclass of an error, or a part within an error.
   * - `methods`: the methods of an instance, whose data is all in the copy.
   * - `data`: anything else.
   */
  readonly lacks: 'errorDetail' | 'methods' | 'data';
  /** Whether format 4 accepted such a value without throwing. */
  readonly wasAccepted: boolean;
}

/** Receives the path of a getter of a plain object or an array, whose current value is stored. */
export type GetterListener = (path: Path) => void;

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
/** Matches the words that name a whole value, such as `the result of step 'charge'`. */
const SUBJECT = /^the \w+ of /;

/**
 * Formats a path in JavaScript syntax, for example `context.items[3]["odd key"]`. Returns '' for an empty
 * path.
 */
export function formatPath(path: Path): string {
  return path
    .map((step, index) => {
      if (typeof step === 'number') return `[${step}]`;
      if (!IDENTIFIER.test(step))
        return index === 0 && SUBJECT.test(step) ? step : `[${JSON.stringify(step)}]`;
      return index === 0 ? step : `.${step}`;
    })
    .join('');
}

const MESSAGE_STEPS_MAX = 40;

/**
 * A value cannot be packed, because it is nested too deeply or because a getter, a proxy, a `toJSON` method
 * or a codec threw.
 */
export class PackError extends Error {
  readonly path: DataLoss['path'];
  readonly reason: string;

  constructor(path: DataLoss['path'], reason: string, cause: unknown) {
    const start = formatPath(path.slice(0, MESSAGE_STEPS_MAX)) || 'the value';
    super(`${start}${path.length > MESSAGE_STEPS_MAX ? '...' : ''} cannot be saved: ${reason}`, { cause });
    this.path = path;
    this.reason = reason;
  }
}
