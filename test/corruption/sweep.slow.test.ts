import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'chai';
import { seededRandom } from '../../actors/core/world.ts';
import { readClusterFile } from '../../actors/storage/folder/cluster-file.ts';
import { readRecords } from '../../src/durable/data/snapshot-log.ts';
import { readReplies, replyKey } from '../../src/durable/shard/responses/stored-replies.ts';
import { FolderCopy } from '../../src/durable/stored/folder-copy.ts';
import { pick } from '../../src/tools/simulation/pick.ts';
import { moduleBeside, nodeArguments } from '../files.ts';
import { inLongRuns, isLong } from '../long.ts';
import { useSeed } from '../seeds.ts';
import { useTemporaryFolder } from '../temporary-folder.ts';
import { DAMAGES } from './damages.ts';
import type { Request, Response } from './subject-process.ts';
import type { SubjectName } from './subjects.ts';

/**
 * `samples` is the number of random cases without SYNOD_LONG. Single-node actors have a further case for each kind of
 * record of a large snapshot. In a replicated system, only the files of node 0 are damaged.
 */
const SWEEPS: readonly { subject: SubjectName; sectorBytes: number; samples: number }[] = [
  { subject: 'journal', sectorBytes: 512, samples: 40 },
  { subject: 'store', sectorBytes: 512, samples: 40 },
  { subject: 'single-node actors', sectorBytes: 4096, samples: 3 },
  { subject: 'replicated actors', sectorBytes: 4096, samples: 1 },
];

/**
 * A write-ahead log is 2 MiB and mostly unwritten. In the unwritten part, only one sector per this many bytes
 * is damaged.
 */
const UNWRITTEN_STRIDE_BYTES = 256 * 1024;

const DAMAGE_CODES = /^SYNOD_(CORRUPT_(JOURNAL|RECORD|FOLDER)|OLD_COPY|WRONG_FOLDER)$/;

interface Case {
  readonly file: string;
  readonly position: number;
  readonly damage: string;
}

/** Sends requests to a child process, and starts another when that exits. */
class SubjectProcess implements Disposable {
  #child: ChildProcess | undefined;

  run(request: Request): Promise<Response> {
    this.#child ??= spawn(
      process.execPath,
      nodeArguments(moduleBeside('./subject-process', import.meta.url)),
      {
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      },
    );
    const child = this.#child;
    return new Promise((resolve) => {
      const exited = (status: number | null, signal: string | null) => {
        this.#child = undefined;
        resolve({ error: signal ?? `exit status ${status}`, notices: [] });
      };
      child.once('exit', exited).once('message', (response: Response) => {
        child.off('exit', exited);
        resolve(response);
      });
      child.send(request);
    });
  }

  [Symbol.dispose](): void {
    this.#child?.kill('SIGKILL');
  }
}

function casesIn(folder: string, sectorBytes: number): Case[] {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => statSync(join(folder, file)).isFile() && !/^[12][\\/]/.test(file))
    .sort();
  return files.flatMap((file) => {
    const bytes = readFileSync(join(folder, file));
    const writtenBytes =
      basename(file) === 'ahead.log' ? bytes.findLastIndex((byte) => byte !== 0) + 1 : bytes.length;
    return Array.from({ length: Math.ceil(bytes.length / sectorBytes) }, (_, sector) => sector * sectorBytes)
      .filter((position) => position < writtenBytes + sectorBytes || position % UNWRITTEN_STRIDE_BYTES === 0)
      .flatMap((position) => Object.keys(DAMAGES).map((damage) => ({ file, position, damage })));
  });
}

/** Returns the stored values of a whole snapshot, of a patch and, after a kill, of a reply that refers to a patch. */
async function snapshotRecordsIn(folder: string, isKilled: boolean): Promise<Buffer[]> {
  await using copy = await FolderCopy.open(folder, readClusterFile(folder)!, 'refuse', {});
  const { journal } = copy.nodes[0]!;
  const [whole, ...patches] = readRecords(journal, ['notebook', '0']).values();
  const replies = readReplies(journal).filter(({ source }) => source !== undefined);
  expect(patches).not.to.be.empty;
  if (isKilled) expect(replies).not.to.be.empty;
  const values = [whole!, patches.at(-1)!].map((value) => Buffer.from(value));
  return isKilled ? [...values, Buffer.from(journal.get(replyKey(replies[0]!.caller))!)] : values;
}

/** Returns the cases that damage a sector in which a value begins. */
function casesAt(value: Buffer, folder: string, cases: readonly Case[], sectorBytes: number): Case[] {
  const files = new Map(cases.map(({ file }) => [file, Buffer.alloc(0)]));
  for (const file of files.keys()) files.set(file, readFileSync(join(folder, file)));
  return cases.filter(({ file, position }) => {
    const start = files.get(file)!.indexOf(value, position);
    return start >= 0 && start < position + sectorBytes;
  });
}

/**
 * Classifies a response. The result starts with WRONG unless the data is correct or an error code identifies
 * the corruption.
 */
function outcomeOf({ fingerprint, error, notices }: Response, expected: string | undefined): string {
  const unnamed = notices.find((notice) => !notice.startsWith('SYNOD_'));
  if (unnamed !== undefined) return `WRONG: ${unnamed}`;
  if (error !== undefined) return DAMAGE_CODES.test(error) ? error : `WRONG: ${error}`;
  if (fingerprint !== expected) return 'WRONG: other data';
  return notices.includes('SYNOD_SET_ASIDE') ? 'repaired from peers' : 'right data';
}

describe('corruption of one sector in a data folder', () => {
  const folder = useTemporaryFolder();

  for (const { subject, sectorBytes, samples } of SWEEPS) {
    // After a kill, a folder of actors has every kind of file that it has after a clean close.
    for (const isKilled of subject.endsWith('actors') ? [...inLongRuns(false), true] : [false, true]) {
      it(`yields correct data or a corruption error for ${subject} after a ${isKilled ? 'kill' : 'clean close'}`, async () => {
        using child = new SubjectProcess();
        const random = seededRandom(useSeed() + Number(isKilled));
        const intact = join(folder(), 'intact');
        const written = await child.run({ type: 'write', subject, folder: intact, isKilled });
        expect(written.error).to.equal(isKilled ? 'SIGKILL' : undefined);

        let copies = 0;
        async function readCopy(change: (copy: string) => void): Promise<Response> {
          const copy = join(folder(), `copy-${copies++}`);
          cpSync(intact, copy, { recursive: true });
          change(copy);
          const response = await child.run({ type: 'read', subject, folder: copy });
          rmSync(copy, { recursive: true });
          return response;
        }

        const expected = await readCopy(() => {});
        expect(outcomeOf(expected, expected.fingerprint)).to.equal('right data');
        const all = casesIn(intact, sectorBytes);
        const aims = subject === 'single-node actors' ? await snapshotRecordsIn(intact, isKilled) : [];
        const aimed = aims.map((value) => casesAt(value, intact, all, sectorBytes));
        for (const choices of aimed) expect(choices).not.to.be.empty;
        const cases = isLong
          ? all
          : [...Array<Case[]>(samples).fill(all), ...aimed].map((choices) => pick(random, choices));
        const counts: Record<string, number> = {};
        const wrong: string[] = [];
        for (const { file, position, damage } of cases) {
          const response = await readCopy((copy) => {
            const bytes = readFileSync(join(copy, file));
            writeFileSync(
              join(copy, file),
              DAMAGES[damage]!(bytes, bytes.subarray(position, position + sectorBytes), random),
            );
          });
          const outcome = outcomeOf(response, expected.fingerprint);
          counts[outcome] = (counts[outcome] ?? 0) + 1;
          if (outcome.startsWith('WRONG')) wrong.push(`${damage} at ${position} of ${file}: ${outcome}`);
        }
        if (isLong) console.log(`      ${cases.length} cases: ${JSON.stringify(counts)}`);
        expect(wrong).to.deep.equal([]);
      });
    }
  }
});
