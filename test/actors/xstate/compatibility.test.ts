import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect } from 'chai';
import * as xstate from 'xstate';
import { checkRole } from '../../../actors/core/role-support.ts';
import { SUPPORTED_RANGE } from '../../../actors/xstate/compatibility.ts';
import { checkXStateOf } from '../../../actors/xstate/library.ts';
import { userCodeOf } from '../../../src/durable/executor/module/machines-module.ts';
import { ROOT } from '../../files.ts';
import { useTemporaryFolder } from '../../temporary-folder.ts';

const pathOf = (file: string): string => fileURLToPath(new URL(file, ROOT));
const filesIn = (folder: string): string[] => readdirSync(folder, { recursive: true, encoding: 'utf8' });
const CODE = 'SYNOD_XSTATE_UNSUPPORTED';

describe('the XState adapter', () => {
  const folder = useTemporaryFolder();

  /** Loads a separate copy of XState, in which a member has another name. */
  function copyWithout(member: string): typeof xstate {
    return editedCopy(new RegExp(`\\b${member}\\b`, 'g'), 'renamed');
  }

  function editedCopy(pattern: RegExp, replacement: string): typeof xstate {
    const copy = mkdtempSync(join(folder(), 'xstate-'));
    cpSync(pathOf('node_modules/xstate'), copy, { recursive: true, dereference: true });
    for (const name of filesIn(copy).filter((file) => file.endsWith('.cjs.js'))) {
      const code = readFileSync(join(copy, name), 'utf8');
      writeFileSync(join(copy, name), code.replaceAll(pattern, replacement));
    }
    return createRequire(import.meta.url)(join(copy, 'dist/xstate.cjs.js'));
  }

  /** Runs Node.js with an installed XState that lacks `assign`. */
  function runWithoutAssign(...args: string[]): { status: number | null; output: string } {
    const asUrl = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
    const stub = asUrl('export const createMachine = () => ({});');
    const resolve = `(name, context, next) => next(name === 'xstate' ? ${JSON.stringify(stub)} : name)`;
    const hooks = `import { registerHooks } from 'node:module'; registerHooks({ resolve: ${resolve} });`;
    const flags = ['--import', asUrl(hooks)];
    const { status, stdout, stderr } = spawnSync(process.execPath, [...flags, ...args]);
    return { status, output: `${stdout}${stderr}` };
  }

  it('states the range of the peer dependency', () => {
    expect(JSON.parse(readFileSync(pathOf('package.json'), 'utf8')).peerDependencies.xstate).to.equal(
      SUPPORTED_RANGE,
    );
  });

  it('accepts the machines of another copy of XState', () => {
    const order = copyWithout('noSuchMember').createMachine({});
    expect(order).not.to.be.instanceOf(xstate.StateMachine);
    expect([...userCodeOf({ order }).machines.keys()]).to.deep.equal(['order']);
  });

  it('accepts a subclass of machines that has its own constructor', () => {
    class Order extends (xstate.StateMachine as new (config: object) => xstate.AnyStateMachine) {
      constructor(ids: string[]) {
        super({ id: ids.join() });
      }
    }
    checkXStateOf(new Order(['order']));
  });

  for (const member of ['implementations', '_nodes', '_deferred', '_processingStatus'])
    it(`rejects a machines module whose XState lacks ${member}`, () => {
      const order = copyWithout(member).createMachine({ id: 'order' });
      expect(() => userCodeOf({ order }))
        .to.throw(new RegExp(`machine 'order': .* lack ${member}\\. Synod supports xstate \\^5.*npm install`))
        .with.property('code', CODE);
    });

  for (const [problem, pattern, replacement] of [
    ['snapshots lack a replaceable hasTag', /\bhasTag\b/g, 'renamed'],
    [
      'machines lack a replaceable provide',
      /^class StateMachine \{/gm,
      "$& static { Object.defineProperty(this.prototype, 'provide', { writable: false }); }",
    ],
    [
      'machines start a child without calling its start method',
      /\bactorRef\.start\(\)/g,
      'Actor.prototype.start.call(actorRef)',
    ],
  ] as const)
    it(`rejects a machines module if the ${problem}`, () => {
      const order = editedCopy(pattern, replacement).createMachine({ id: 'order' });
      expect(() => userCodeOf({ order }))
        .to.throw(`its ${problem}`)
        .with.property('code', CODE);
    });

  it('rejects a role whose XState lacks a member', () => {
    const machine = copyWithout('getTransitionData').createMachine({});
    expect(() => checkRole('voter', machine))
      .to.throw('the role "voter": its machines lack getTransitionData')
      .with.property('code', CODE);
  });

  for (const module of ['src/index', 'src/durable/testing/index', 'machines/index'])
    it(`rejects the import of ${module} if the installed XState lacks an export`, () => {
      const url = JSON.stringify(pathToFileURL(pathOf(`dist/${module}.js`)));
      const { output } = runWithoutAssign('--eval', `import(${url}).catch(({ code }) => console.log(code))`);
      expect(output).to.equal(`${CODE}\n`);
    });

  it('prints one line for a command if the installed XState lacks an export', () => {
    const { status, output } = runWithoutAssign(pathOf('dist/src/cli/main.js'), 'actors', 'list');
    expect(output).to.match(/^synod: .*it does not export assign\. Synod supports xstate .*\n$/);
    expect(status).to.equal(1);
  });

  describe('other source files', () => {
    function linesMatching(pattern: RegExp): string[] {
      return ['actors', 'machines', 'src']
        .flatMap((top) => filesIn(pathOf(top)).map((file) => join(top, file)))
        .filter((file) => /\.tsx?$/.test(file) && !file.startsWith(join('actors', 'xstate')))
        .flatMap((file) => {
          const code = readFileSync(pathOf(file), 'utf8').replace(/\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm, '');
          return Array.from(code.matchAll(pattern), ([match]) => `${file}: ${match}`);
        });
    }

    it('use no private or undocumented member of XState', () => {
      const actor = xstate.createActor(xstate.createMachine({}));
      const { system } = actor;
      const owners = [actor, xstate.Actor.prototype, system, system.getSnapshot(), actor.getSnapshot()];
      const members = owners.flatMap(Object.getOwnPropertyNames).filter((name) => name.startsWith('_'));
      const names = [...members, '_transitions'].join('|');
      const uses = [
        // An unused parameter may have such a name too, but follows a parenthesis.
        `(?<![\\w(#])(?:${names})\\b`,
        '\\b(?:__unsafe\\w*|actionExecutor|getTransitionData|system\\.scheduler|system\\.start =)',
        "'(?:resolve|check)' in|xstate\\$\\$type",
      ];
      expect(linesMatching(new RegExp(uses.join('|'), 'g'))).to.deep.equal([]);
    });

    it('import only types from XState', () => {
      expect(linesMatching(/^(?:import|export) (?!type )[^;]*? from 'xstate[^']*'/gm)).to.deep.equal([]);
    });
  });
});
