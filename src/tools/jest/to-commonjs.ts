/*
 * Converts this package's compiled modules to CommonJS. The conversion is not general: it relies on the
 * regular output of the build, and on the absence of import cycles and mutable exports. A test
 * converts every module of the package. Line numbers are preserved.
 */

/** Stand-ins for the ES module features, under a name that no module declares. */
const PRELUDE = `'use strict';
const $esm = {
  require,
  exports: Object.defineProperty(exports, '__esModule', { value: true }),
  meta: { url: require('node:url').pathToFileURL(__filename).href },
  namespace: (loaded) => (loaded?.__esModule ? loaded : { ...loaded, default: loaded }),
  import: async (name) =>
    $esm.namespace(require(String(name).startsWith('file:') ? require('node:url').fileURLToPath(name) : name)),
};`.replaceAll('\n', ' ');

/** Also matches string literals, so that messages that mention `import.meta` stay unchanged. */
const EXPRESSIONS =
  /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|(?<=(?:^|[(,:=?{[]) *)(import\.meta)\b|(?<![\w.`])(import)\(/gm;
const IMPORT = /^import (?:(\{[^}]*\}|\* as [\w$]+|[\w$]+) from )?(['"].+['"]);/gm;
const EXPORT_LIST = /^export (\*|\{[^}]*\})(?: from (['"].+['"]))?;/gm;
const EXPORT_DECLARATION = /^export (default )?(?=(?:const|class|(?:async )?function\*?) (\w+|\{[^}]*\}))/gm;

/** Returns the CommonJS equivalent of one of this package's compiled modules. */
export function toCommonJs(source: string): string {
  const exported: string[] = [];
  const body = source
    .replace(/^#!.*/, '')
    .replace(EXPRESSIONS, (text, meta?: string, call?: string) => {
      if (meta !== undefined) return '$esm.meta';
      return call === undefined ? text : '$esm.import(';
    })
    .replace(IMPORT, (_, bindings: string | undefined, from: string) => importOf(bindings, from))
    .replace(EXPORT_LIST, (text, list: string, from: string | undefined) => {
      const lines = text.replace(/[^\n]/g, '');
      if (from === undefined) {
        exported.push(...fieldsOf(list, ''));
        return lines;
      }
      const fields = list === '*' ? '...from' : fieldsOf(list, 'from.').join();
      return `{ const from = $esm.require(${from}); Object.assign($esm.exports, { ${fields} }); }${lines}`;
    })
    .replace(EXPORT_DECLARATION, (_, isDefault: string | undefined, names: string) => {
      exported.push(...fieldsOf(isDefault === undefined ? names : `${names} as default`, ''));
      return '';
    });
  // The block lets a module declare names such as `module`, which are parameters of the CommonJS wrapper.
  return `${PRELUDE} {${body}\nObject.assign($esm.exports, { ${exported.join()} }); }`;
}

function importOf(bindings: string | undefined, from: string): string {
  const loaded = `$esm.require(${from})`;
  if (bindings === undefined) return `${loaded};`;
  if (bindings.startsWith('{')) return `const ${bindings.replaceAll(' as ', ': ')} = ${loaded};`;
  if (bindings.startsWith('*')) return `const ${bindings.slice('* as '.length)} = ${loaded};`;
  return `const ${bindings} = $esm.namespace(${loaded}).default;`;
}

/** Converts a list such as `{ a, b as c }` to the fields of an object literal. */
function fieldsOf(list: string, prefix: string): string[] {
  const names = list.replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '').matchAll(/([\w$]+)(?: as ([\w$]+))?/g);
  return Array.from(names, ([, local, name = local]) => `${name}: ${prefix}${local}`);
}
