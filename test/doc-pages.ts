import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { ENGINE_FLAGS } from './engine-flags.ts';
import { filesUnder, ROOT } from './files.ts';
import { PROGRAM_MS_MAX } from './timeouts.ts';

/** Paths of the documentation pages. */
export const PAGES: readonly string[] = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  ...filesUnder('docs').filter((file) => file.endsWith('.md')),
];

/** A fenced code block in a page. */
export interface Block {
  readonly page: string;
  /** Line number of the opening fence, starting at 1. */
  readonly line: number;
  readonly language: string;
  /** Whether the fence is marked `untested`, because the block is a fragment or takes hours to run. */
  readonly isUntested: boolean;
  /** The file name on the fence, if any. Other programs in the docs import the block under this name. */
  readonly file: string | undefined;
  readonly text: string;
  /** Lines of the program's output, from a `text excerpt` block that follows it directly. */
  readonly excerpt: string | undefined;
}

export function textOf(page: string): string {
  return readFileSync(new URL(page, ROOT), 'utf8');
}

export function blocksOf(page: string): Block[] {
  const text = textOf(page);
  return [...text.matchAll(/^```(\w*)(.*)\n([\s\S]*?)^```$(?:\n\n```text excerpt\n([\s\S]*?)^```$)?/gm)].map(
    (match) => ({
      page,
      line: text.slice(0, match.index).split('\n').length,
      language: match[1]!,
      isUntested: match[2]!.trim() === 'untested',
      file: /^ (\S+\.(?:ts|mjs))$/.exec(match[2]!)?.[1],
      text: match[3]!,
      excerpt: match[4],
    }),
  );
}

/** Returns the expected output of a program: the comments that follow its `console.log` calls. */
export function printedBy(program: string): string {
  return [...program.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)]
    .map(([, printed]) => `${printed}\n`)
    .join('');
}

/** Returns the contents of the files that console blocks show with `$ cat NAME`, by name. */
export function filesIn(blocks: readonly Block[]): ReadonlyMap<string, string> {
  const sessions = blocks.flatMap(({ text }) => commandsIn(text));
  return new Map(
    sessions.flatMap(({ command, printed }) => {
      const name = /^cat ([\w.-]+)$/.exec(command)?.[1];
      return name === undefined ? [] : [[name, printed] as const];
    }),
  );
}

interface Command {
  readonly command: string;
  readonly printed: string;
}

/** Returns the commands of a console block, each with its documented output. */
export function commandsIn(session: string): Command[] {
  return session
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const end = part.indexOf('\n');
      return { command: part.slice(0, end), printed: part.slice(end + 1) };
    });
}

/** Masks timings, and counts that vary with any protocol change, so that they are not compared. */
export function withoutFigures(text: string): string {
  return text
    .replace(/\d+(?:[.,]\d+)+/g, 'N')
    .replace(/\b(?:\d+|N) (ms|s|events|states|faults)\b/g, 'N $1')
    .trimEnd();
}

export const MAIN = fileURLToPath(new URL('dist/src/cli/main.js', ROOT));
/** A shell function that makes `npx synod` run the built CLI. */
const NPX = 'npx() { shift; "$NODE" "$MAIN" "$@"; }';
const ENVIRONMENT = { ...process.env, NO_COLOR: '1', NODE: process.execPath, MAIN };

/** Runs a process until it exits. Returns its combined stdout and stderr, and its exit status. */
export function run(
  file: string,
  args: readonly string[],
  folder: string,
  variables: Readonly<Record<string, string>> = {},
): Promise<{ readonly printed: string; readonly status: number | null }> {
  const child = spawn(file, args, {
    cwd: folder,
    env: { ...ENVIRONMENT, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: PROGRAM_MS_MAX,
  });
  let printed = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => {
      printed += text;
    });
  return new Promise((resolve, reject) => {
    child.once('error', reject).once('close', (status) => resolve({ printed, status }));
  });
}

/** Runs Node.js with the flags for short processes. */
export function runNode(
  args: readonly string[],
  folder: string,
  variables: Readonly<Record<string, string>> = {},
): ReturnType<typeof run> {
  return run(process.execPath, [...ENGINE_FLAGS, ...args], folder, variables);
}

/** Runs the commands of a console block, and returns the transcript in the format of the block. */
export async function runSession({ text }: Block, folder: string): Promise<string> {
  const commands = commandsIn(text);
  if (text.includes('\nsynod> '))
    return `$ ${commands[0]!.command}\n${await runPrompt(commands[0]!, folder)}`;
  const script = commands.map(
    ({ command }) => `printf '%s\\n' '$ ${command.replaceAll("'", `'\\''`)}'\n${command}`,
  );
  return (await run('sh', ['-c', [NPX, 'exec 2>&1', ...script].join('\n')], folder)).printed;
}

/** A preloaded module that makes a process treat its pipes as a terminal. */
const TERMINAL = 'data:text/javascript,process.stdin.isTTY=process.stdout.isTTY=true';
/** The prompt, followed by the escape sequence that positions the cursor. */
const PROMPT = 'synod> \u001b[8G';

const START_SCRIPT: string = JSON.parse(textOf('package.json')).scripts.start;

/** Runs a `synod start` session, typing each line when the prompt appears. */
function runPrompt({ command, printed }: Command, folder: string): Promise<string> {
  const typed = [...printed.matchAll(/^synod> (.*)$/gm)].map(([, line]) => line!);
  const args = (command === 'npm start --silent' ? START_SCRIPT : command).split(' ').slice(2);
  const child = spawn(process.execPath, ['--import', TERMINAL, MAIN, ...args], {
    cwd: folder,
    env: ENVIRONMENT,
    stdio: ['pipe', 'pipe', 'pipe'],
    timeout: PROGRAM_MS_MAX,
  });
  let shown = '';
  child.stderr.resume();
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    shown += text;
    if (!shown.endsWith(PROMPT)) return;
    const line = typed.shift();
    if (line === undefined) child.stdin.end();
    else child.stdin.write(`${line}\n`);
  });
  return new Promise((resolve, reject) => {
    child
      .once('error', reject)
      .once('close', () => resolve(stripVTControlCharacters(shown).replaceAll('\r', '')));
  });
}

const UNITS = [
  [1024 ** 2, ' MiB'],
  [1024, ' KiB'],
  [1, ''],
] as const;

/** Formats a default value the way the docs do. */
function formatDefault(name: string, value: unknown): string {
  if (typeof value !== 'number') return String(value);
  const isSize = /bytes/i.test(name) && value > 0;
  const [factor, unit] = UNITS.find(([factor]) => factor === 1 || (isSize && value % factor === 0))!;
  return `${(value / factor).toLocaleString('en')}${unit}`;
}

/**
 * Returns a message for each setting that is missing from the table of a page, or has a wrong default in
 * `column`.
 */
export function wrongSettings(page: string, column: number, defaults: object): string[] {
  const rows = textOf(page)
    .split('\n')
    .map((line) => line.split('|').map((cell) => cell.replaceAll('`', '').trim().split(', ')));
  return Object.entries(defaults)
    .filter(([name, value]) => {
      const [, names = [], ...columns] = rows.find(([, names]) => names?.includes(name)) ?? [];
      const values = columns[column - 1] ?? [];
      return (values[names.indexOf(name)] ?? values[0]) !== formatDefault(name, value);
    })
    .map(([name, value]) => `${page}: ${name} is ${formatDefault(name, value)}`);
}
