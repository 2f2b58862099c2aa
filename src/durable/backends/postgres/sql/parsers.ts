type Parser = (text: string) => unknown;

/** Depending on `bytea_output`, the server writes hexadecimal digits, or escapes some bytes in octal. */
function parseBytea(text: string): Buffer {
  if (text.startsWith('\\x')) return Buffer.from(text.slice(2), 'hex');
  const unescaped = text.replaceAll(/\\(\\|[0-7]{3})/g, (_, code: string) =>
    code === '\\' ? code : String.fromCharCode(Number.parseInt(code, 8)),
  );
  return Buffer.from(unescaped, 'latin1');
}

/** By type id: `boolean`, `bytea`, `integer`, `float8`, `integer[]` and `numeric`. */
const PARSERS: Readonly<Record<number, Parser>> = {
  16: (text) => text === 't',
  17: parseBytea,
  23: Number,
  701: Number,
  1007: (text) => JSON.parse(`[${text.slice(1, -1)}]`),
  1700: Number,
};

/** The `types` option of `pg`. Its default parsers are global, so the application may have replaced them. */
export const TYPES = { getTypeParser: (id: number): Parser => PARSERS[id] ?? String };
