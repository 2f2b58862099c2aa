import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect } from 'chai';
import { moduleBeside, nodeArguments } from '../../files.ts';

const PROGRAM = nodeArguments(moduleBeside('./signalled', import.meta.url));

describe('a draining process', () => {
  for (const [listener, title] of [
    ['once', 'arrives while the first one is being handled'],
    ['signal-exit', 'a library raises because it finds no other listener'],
  ] as const)
    it(`outlasts a second signal that ${title}`, async () => {
      const child = spawn(process.execPath, [...PROGRAM, listener], { stdio: ['pipe', 'pipe', 'inherit'] });
      const closed = once(child, 'close');
      const lines: string[] = [];
      createInterface({ input: child.stdout }).on('line', (line) => {
        lines.push(line);
        if (line === 'ready') child.kill('SIGTERM');
        if (line === 'received') child.stdin.end();
      });
      expect([await closed, lines]).to.deep.equal([
        [null, 'SIGTERM'],
        ['ready', 'received', 'drained', 'ending'],
      ]);
    });
});
