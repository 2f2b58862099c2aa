import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ROOT } from '../../files.ts';
import { installFixture } from '../../fixture-packages.ts';

const root = fileURLToPath(ROOT);

/** Type-checks a project in this folder. The tests are built without type checks. */
function compile(project: string) {
  const command = ['node_modules/typescript/bin/tsc', '-p', `test/src/durable/${project}`];
  return spawnSync(process.execPath, command, { cwd: root, encoding: 'utf8' });
}

describe('the types of actor systems', () => {
  it('accept correct programs, and reject each line that is marked as an error', () => {
    installFixture('orms');
    const { status, stdout } = compile('tsconfig.types.json');
    expect(status, stdout).to.equal(0);
  });

  it('report a wrong fake in `provide` in a few lines', () => {
    const { stdout } = compile('provide/tsconfig.fakes.json');
    const messages = stdout.trim().split(/\n(?=\S)/);
    expect(messages, stdout).to.have.length(13);
    for (const message of messages) {
      // Unless the compiler can point at the fake itself, it also prints the type of the machines.
      const [maxLines, maxLength] = message.includes('StateMachine<') ? [12, 4000] : [9, 1300];
      expect(message.split('\n'), message).to.have.length.at.most(maxLines);
      expect(message).to.have.length.at.most(maxLength);
    }
  });
});
