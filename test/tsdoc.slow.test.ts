import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import type * as TypeScript from '../fixtures/oldest-peers/node_modules/typescript/lib/typescript.js';
import { ROOT } from './files.ts';
import { installFixture } from './fixture-packages.ts';

const root = fileURLToPath(ROOT);

/** TypeScript 7 has no compiler API, so this test uses the oldest supported version. */
const ts: typeof TypeScript = createRequire(join(installFixture('oldest-peers'), 'package.json'))(
  'typescript',
);

const FIXTURES = join(root, 'test/fixtures/tsdoc');

/** The entry points whose methods and options need comments too. */
const SERVICE_ENTRIES = ['', '/actor', '/http', '/browser', '/testing', '/inspector', '/next', '/vite'].map(
  (path) => `synod${path}`,
);

/** Types and options whose values come from elsewhere, such as an ORM, so that no caller writes their members. */
const OPAQUE = ['ApplicationTransaction', 'transaction', 'transport', 'application', '~standard'];

/** The declaration file of each entry point, by the name under which a user imports it. */
const ENTRIES = new Map(
  Object.entries<{ types?: string }>(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).exports)
    .filter(([, { types }]) => types !== undefined)
    .map(([path, { types }]) => [`synod${path.slice(1)}`, join(root, types!)]),
);

const COMPILER_OPTIONS: TypeScript.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.NodeNext,
  moduleDetection: ts.ModuleDetectionKind.Force,
  lib: ['lib.esnext.d.ts', 'lib.esnext.disposable.d.ts'],
  types: ['node', 'mocha'],
  typeRoots: [join(root, 'node_modules/@types')],
  strict: true,
  allowImportingTsExtensions: true,
  noEmit: true,
  skipLibCheck: true,
};

/** Creates a program from files on disk, and from `sources`, which exist only in memory. */
function programOf(files: readonly string[], sources = new Map<string, string>()): TypeScript.Program {
  const host = ts.createCompilerHost(COMPILER_OPTIONS);
  const { readFile } = host;
  host.readFile = (file) => sources.get(join(file)) ?? readFile(file);
  return ts.createProgram([...files, ...sources.keys()], COMPILER_OPTIONS, host);
}

/** Returns whether a file belongs to the built package, and not to a dependency or a fixture. */
function isOwn({ fileName, isDeclarationFile }: TypeScript.SourceFile): boolean {
  return isDeclarationFile && !relative(root, fileName).includes('node_modules');
}

describe('the TSDoc of the built package', () => {
  const prelude = join(FIXTURES, 'prelude.ts');
  let program: TypeScript.Program;
  let checker: TypeScript.TypeChecker;

  before(() => {
    // The prelude imports types from these packages.
    installFixture('bundlers');
    installFixture('servers');
    program = programOf([...ENTRIES.values(), prelude]);
    checker = program.getTypeChecker();
  });

  /** Returns the exported names of a file, each with the symbol whose comment an editor shows for it. */
  function exportsOf(file: string): [name: string, symbol: TypeScript.Symbol][] {
    return checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)
      .map((symbol) => [
        symbol.name,
        symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol,
      ]);
  }

  function hasTag(documented: TypeScript.Symbol | TypeScript.Signature, tag: string): boolean {
    return documented.getJsDocTags().some(({ name }) => name === tag);
  }

  function hasComment(documented: TypeScript.Symbol | TypeScript.Signature): boolean {
    return documented.getDocumentationComment(checker).length > 0 || hasTag(documented, 'deprecated');
  }

  function signaturesOf(symbol: TypeScript.Symbol): readonly TypeScript.Signature[] {
    return checker.getNonNullableType(checker.getTypeOfSymbol(symbol)).getCallSignatures();
  }

  /** An editor shows the comment of the selected overload at a call, so each overload needs its own. */
  function isDocumented(symbol: TypeScript.Symbol): boolean {
    const overloads = signaturesOf(symbol);
    return hasComment(symbol) && (overloads.length < 2 || overloads.every(hasComment));
  }

  /** Returns the public members that the package declares for a type, or for any alternative of a union. */
  function membersOf(type: TypeScript.Type): TypeScript.Symbol[] {
    if (type.isUnion()) return type.types.flatMap(membersOf);
    const isPublic = (declaration: TypeScript.Declaration) =>
      isOwn(declaration.getSourceFile()) &&
      !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
    return checker.getPropertiesOfType(type).filter(({ declarations }) => declarations?.some(isPublic));
  }

  /** Returns the paths of the undocumented methods and options that a caller can reach from some exports. */
  function undocumentedMembers(exported: readonly [string, TypeScript.Symbol][]): string[] {
    const missing = new Map<TypeScript.Declaration, string>();
    const visited = new Set<TypeScript.Declaration>();

    function visitOptions(path: string, type: TypeScript.Type): void {
      for (const option of membersOf(type)) {
        const declaration = option.declarations![0]!;
        if (visited.has(declaration)) continue;
        visited.add(declaration);
        if (!hasComment(option)) missing.set(declaration, `${path}.${option.name}`);
        if (!OPAQUE.includes(option.name))
          visitOptions(`${path}.${option.name}`, checker.getTypeOfSymbol(option));
      }
    }

    function visitParameters(path: string, callable: TypeScript.Symbol): void {
      for (const parameter of signaturesOf(callable).flatMap(({ parameters }) => parameters))
        if (/options$|^filter$/i.test(parameter.name))
          visitOptions(`${path}(${parameter.name})`, checker.getTypeOfSymbol(parameter));
    }

    for (const [name, symbol] of exported.filter(([name]) => !OPAQUE.includes(name))) {
      visitParameters(name, symbol);
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      if (/(Options|Filter)$/.test(name)) visitOptions(name, type);
      for (const method of membersOf(type).filter((member) => signaturesOf(member).length > 0)) {
        if (!isDocumented(method)) missing.set(method.declarations![0]!, `${name}.${method.name}`);
        visitParameters(`${name}.${method.name}`, method);
      }
    }
    return [...missing.values()];
  }

  for (const [entry, file] of ENTRIES)
    it(`covers every export of ${entry}, and each of its overloads`, () => {
      const exported = exportsOf(file);
      expect(exported).to.not.be.empty;
      expect(exported.filter(([, symbol]) => !isDocumented(symbol)).map(([name]) => name)).to.eql([]);
    });

  for (const entry of SERVICE_ENTRIES) {
    it(`covers every method and option of ${entry}`, () => {
      expect(undocumentedMembers(exportsOf(ENTRIES.get(entry)!))).to.eql([]);
    });

    it(`has an example for every function of ${entry}`, () => {
      const bare = exportsOf(ENTRIES.get(entry)!).filter(
        ([, symbol]) => signaturesOf(symbol).length > 0 && !hasTag(symbol, 'example'),
      );
      expect(bare.map(([name]) => name)).to.eql([]);
    });
  }

  it('has only examples that type-check', () => {
    const xstate = ts.resolveModuleName('xstate', prelude, COMPILER_OPTIONS, ts.sys).resolvedModule!;
    // If several modules export a name, the last one wins.
    const modules = [
      ['xstate', xstate.resolvedFileName],
      ...[...ENTRIES].reverse(),
      ['./prelude.ts', prelude],
    ];
    const origins = new Map(
      modules.flatMap(([module, file]) => exportsOf(file!).map(([name]) => [name, module!])),
    );
    origins.delete('default');

    const examples = program.getSourceFiles().filter(isOwn).flatMap(examplesIn);
    expect(examples.length).to.be.above(100);
    const pathOf = (index: number) => join(FIXTURES, `example-${index}.ts`);
    const sources = new Map(examples.map(({ code }, index) => [pathOf(index), withImports(code, origins)]));
    const checked = programOf([], sources);
    const errorsIn = (file: string): string[] => {
      const source = checked.getSourceFile(file)!;
      return [...checked.getSyntacticDiagnostics(source), ...checked.getSemanticDiagnostics(source)].map(
        ({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'),
      );
    };

    expect([prelude, join(FIXTURES, 'machines.ts')].flatMap(errorsIn)).to.eql([]);
    const errors = examples.flatMap(({ location }, index) =>
      errorsIn(pathOf(index)).map((error) => `${location}: ${error}`),
    );
    expect(errors, `\n${errors.join('\n')}\n`).to.be.empty;
  });
});

/** Returns the code of each `@example` in a file. An example ends at the next tag, or with its comment. */
function examplesIn(file: TypeScript.SourceFile): { location: string; code: string }[] {
  return [...file.text.matchAll(/\* @example\b([\s\S]*?)(?=\* @\w|\*\/)/g)].map(({ 1: block, index }) => {
    const text = block!.replace(/^ *\* ?/gm, '');
    return {
      location: `${relative(root, file.fileName)}:${file.getLineAndCharacterOfPosition(index).line + 1}`,
      code: /```\w*\n([\s\S]*)```/.exec(text)?.[1] ?? text,
    };
  });
}

/** Adds an import for each name in `origins` that the code mentions and does not declare at its top level. */
function withImports(code: string, origins: ReadonlyMap<string, string>): string {
  const names = new Set(code.match(/\w+/g));
  const removeDeclared = (node: TypeScript.Node): void => {
    const { name } = node as { name?: TypeScript.Node };
    if (ts.isIdentifier(node)) names.delete(node.text);
    else if (name !== undefined) removeDeclared(name);
    else node.forEachChild(removeDeclared);
  };
  for (const statement of ts.createSourceFile('example.ts', code, ts.ScriptTarget.ESNext).statements)
    if (ts.isVariableStatement(statement) || ts.isImportDeclaration(statement) || 'name' in statement)
      removeDeclared(statement);
  const imports = [...names]
    .filter((name) => origins.has(name))
    .map((name) => `import { ${name} } from '${origins.get(name)}';\n`);
  return imports.join('') + code;
}
