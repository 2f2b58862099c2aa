/*
 * Runs the compiled slow tests. The leading arguments are lanes or parts of paths, and the flags are for Mocha.
 *
 * Tests in real time wait for timers and disks, but more than one on a core would delay each other's timers. The
 * simulations fill the idle time instead: they run at a low priority, which cannot change their results.
 */
import { temporaryFolder } from '../../src/support/temporary-folder.ts';
import { hideExtraCertificates } from '../extra-certificates.ts';
import { installFixture } from '../fixture-packages.ts';
import { packPackage } from '../packed-package.ts';
import { PostgresServer } from '../postgres-server.ts';
import { conclude, type FileResult, type Job, runJobs, stopOnSignals } from './file-runner.ts';
import {
  filesOf,
  fixturesOf,
  LANES,
  type Lane,
  NEWEST_POSTGRES_FILES,
  needsPackage,
  programsOf,
} from './lanes.ts';
import { longestFirst, printTimes, recordTimes } from './slowest-files.ts';

const given = process.argv.slice(2);
const firstFlag = given.findIndex((argument) => argument.startsWith('-'));
const flags = firstFlag < 0 ? [] : given.splice(firstFlag);
const selectors = given.filter((argument) => argument !== 'quick');

const all: (Job & { readonly lane: Lane })[] = LANES.filter((lane) => lane !== 'quick').flatMap((lane) =>
  filesOf(lane).map((file) => ({ file, lane, flags, isBackground: lane === 'simulations' })),
);
// `.ci/install-runtimes` installs this server. It cannot use the files of an older one.
const { SYNOD_RUNTIMES: runtimes } = process.env;
const env = { SYNOD_POSTGRES_BIN: `${runtimes}/postgres/bin`, SYNOD_POSTGRES_TEMPLATE: '' };
if (runtimes) for (const file of NEWEST_POSTGRES_FILES) all.push({ file, lane: 'release', flags, env });

function select(selector: string): Job[] {
  const isLane = LANES.includes(selector as Lane);
  const selected = all.filter(({ file, lane }) => (isLane ? lane === selector : file.includes(selector)));
  if (selected.length > 0) return selected;
  console.error(`"${selector}" is neither a lane (${LANES.join(', ')}) nor part of the path of a slow test.`);
  process.exit(2);
}
const selected = new Set(given.length === 0 ? all : selectors.flatMap(select));
const jobs = all.filter((job) => selected.has(job));

hideExtraCertificates();
// A file would install these itself, but that would count against its timeout, and delay the timers of other files.
for (const name of new Set(jobs.flatMap(({ file }) => fixturesOf(file)))) installFixture(name);
// Several test files install the package, and share this tarball.
await using folder = await temporaryFolder();
if (jobs.some(({ file }) => needsPackage(file))) process.env.SYNOD_TARBALL = packPackage(folder.path);
const needsPostgres = jobs.some(({ file }) => programsOf(file).includes('initdb'));
await using _template = needsPostgres ? await PostgresServer.shareTemplate() : undefined;

const results: FileResult[] = [];
function report(result: FileResult, { file }: Job): void {
  results.push(result);
  console.log(`[${results.length}/${jobs.length}] ${file}\n${result.output.replace(/^\n+/, '').trimEnd()}\n`);
}

stopOnSignals();
recordTimes();
await Promise.all([
  runJobs(jobs.filter(({ isBackground }) => !isBackground).values(), report),
  runJobs(longestFirst(jobs.filter(({ isBackground }) => isBackground)).values(), report),
]);
printTimes();
conclude(results);
