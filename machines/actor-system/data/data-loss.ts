/** The keys and indices that lead from a packed value to one of its parts. */
export type Path = readonly (string | number)[];

/** A part of a value that does not come back as it went in. */
export interface DataLoss {
  /**
   * A member of a Set is identified by its index, and a value of a Map by its key if that is a string or a number. Other
   * parts of a Map are identified by the index of the entry, followed by `key` or `value`.
   */
  readonly path: Path;
  /** For example 'a function' or 'an instance of Amount'. */
  readonly what: string;
  /** For example 'undefined' or 'a plain object'. */
  readonly becomes: string;
  /** Whether the released format accepted such a value without throwing. */
  readonly wasAccepted: boolean;
}

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;

/** Formats a path as JavaScript does: `context.items[3]["odd key"]`. The empty path yields the empty string. */
export function formatPath(path: Path): string {
  return path
    .map((step, index) => {
      if (typeof step === 'number') return `[${step}]`;
      if (!IDENTIFIER.test(step)) return `[${JSON.stringify(step)}]`;
      return index === 0 ? step : `.${step}`;
    })
    .join('');
}

const MESSAGE_STEPS_MAX = 40;

/** A getter, a proxy, a `toJSON` method or a codec has thrown, or the value is nested too deeply. */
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
