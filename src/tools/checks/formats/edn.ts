/** An EDN keyword, such as `:put`. */
export class Keyword {
  /** The name without the leading colon. */
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

/**
 * A value that is kept as source text and only compared: a symbol, a character (`\a`), a ratio (`1/3`) or a
 * regular expression (`#"a+"`).
 */
export class EdnLiteral {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A number that EDN distinguishes from the JavaScript number of the same size: a whole float (`1.0`) or a decimal (`1.5M`). */
export class EdnNumber extends EdnLiteral {
  readonly number: number;

  constructor(text: string, number: number) {
    super(text);
    this.number = number;
  }
}

/** A tagged value, such as `#inst "2026-11-21"`. */
export class EdnTagged {
  /** The tag without the leading `#`. */
  readonly tag: string;
  readonly value: Edn;

  constructor(tag: string, value: Edn) {
    this.tag = tag;
    this.value = value;
  }
}

/** Returns a value without its outer tags. */
export function untagged(value: Edn): Edn {
  return value instanceof EdnTagged ? untagged(value.value) : value;
}

/** An EDN set. Its elements are in source order. */
export class EdnSet {
  readonly elements: readonly Edn[];

  constructor(elements: readonly Edn[]) {
    this.elements = elements;
  }
}

/** An EDN map or a JSON object. Its entries are in source order. */
export class EdnMap {
  readonly entries: readonly (readonly [Edn, Edn])[];

  constructor(entries: readonly (readonly [Edn, Edn])[]) {
    this.entries = entries;
  }

  /** Returns the value whose key is the keyword or string `name`. */
  get(name: string): Edn | undefined {
    return this.entries.find(([key]) => (key instanceof Keyword ? key.name : key) === name)?.[1];
  }
}

/** An EDN value. Lists are parsed as vectors, because EDN defines them as equal. */
export type Edn =
  | null
  | boolean
  | number
  | bigint
  | string
  | Keyword
  | EdnLiteral
  | EdnTagged
  | readonly Edn[]
  | EdnSet
  | EdnMap;

/** Serializes a value as a single line of EDN. */
export function writeEdn(value: Edn): string {
  if (value === null) return 'nil';
  // JSON has the same escapes as EDN.
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number') return writeNumber(value);
  if (typeof value === 'bigint') return `${value}N`;
  if (typeof value === 'boolean') return String(value);
  if (value instanceof Keyword) return `:${value.name}`;
  if (value instanceof EdnLiteral) return value.text;
  if (value instanceof EdnTagged) return `#${value.tag} ${writeEdn(value.value)}`;
  if (value instanceof EdnSet) return `#{${value.elements.map(writeEdn).join(' ')}}`;
  if (value instanceof EdnMap)
    return `{${value.entries.map(([key, item]) => `${writeEdn(key)} ${writeEdn(item)}`).join(', ')}}`;
  return `[${value.map(writeEdn).join(' ')}]`;
}

function writeNumber(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? '##NaN' : value > 0 ? '##Inf' : '##-Inf';
  // Without a decimal point, an unsafe integer would be parsed back as a bigint.
  return Number.isInteger(value) && !Number.isSafeInteger(value) && !/e/.test(String(value))
    ? `${value}.0`
    : String(value);
}

const INTEGER = /^[+-]?(?:0|[1-9]\d*)N?$/;
const FLOAT = /^[+-]?(?:0|[1-9]\d*)(?:\.\d*)?(?:[eE][+-]?\d+)?M?$/;
/** The number of decimal digits that a JavaScript number always preserves. */
const EXACT_DIGITS = 15;
/** Longer tokens are not parsed as numbers. */
const DIGITS_MAX = 1000;

/** Parses an EDN or JSON token as a number. Returns undefined if the token is not a number. */
export function numberIn(word: string): number | bigint | EdnNumber | undefined {
  if (word.length > DIGITS_MAX) return undefined;
  if (INTEGER.test(word)) return integerOf(word);
  return FLOAT.test(word) ? floatOf(word) : undefined;
}

function integerOf(word: string): number | bigint {
  const digits = word.replace(/^\+|N$/g, '');
  return Number.isSafeInteger(Number(digits)) ? Number(digits) + 0 : BigInt(digits);
}

/** Parses a float, or an exact decimal (suffix `M`). Equal values get the same text. */
function floatOf(word: string): number | EdnNumber {
  const number = Number(word.replace(/M$/, '')) + 0;
  if (!word.endsWith('M'))
    return Number.isSafeInteger(number) ? new EdnNumber(`${number}.0`, number) : number;
  const digits = word.includes('.') ? word.replace(/\.?0*(?=M$)(?<![eE].*)/, '') : word;
  const isExact = digits.replace(/\D/g, '').length <= EXACT_DIGITS && Number.isFinite(number);
  return new EdnNumber(isExact ? `${number}M` : digits, number);
}
