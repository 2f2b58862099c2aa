import { type Action, actionNamed, SUBJECTS, type Subject } from '../scenario/actions.ts';
import { LineError } from '../scenario/errors.ts';
import { type Entry, type Language, nearestWord } from '../scenario/language.ts';

const WIDTH = 80;
const SUBJECT_WIDTH = 14;

const PROTOCOLS = new Map([
  ['paxos', 'Multi-Paxos agrees on a log while a majority of the nodes is up.'],
  ['raft', 'Raft agrees on a log while a majority of the nodes is up, and can add and remove nodes.'],
  ['2pc', 'Two-phase commit needs the vote of every follower, and blocks if its leader crashes.'],
  [
    'paxos-commit',
    'Paxos Commit needs the vote of every follower, but another node takes over from a crashed leader.',
  ],
  ['eventual', 'The eventually consistent store accepts writes on any server, also during a partition.'],
]);

type AnyLanguage = Language<never, never>;
type AnyEntry = Entry<never, never>;

/** Returns the lines of `help`, `help SUBJECT` or `help COMMAND`. @throws LineError if the topic is unknown here. */
export function helpOf(language: AnyLanguage, topic: string | undefined): string[] {
  if (topic === undefined) return overview(language);
  const subject = SUBJECTS.find(({ name }) => name === topic.toLowerCase());
  if (subject === undefined) return helpOfWord(language, topic);
  const entries = entriesOf(language, subject);
  if (entries.length === 0)
    throw new LineError('this prompt has no commands on that subject. Type help to list the others');
  return inColumns(entries.map((entry) => [usageOf(entry), entry.action.meaning]));
}

/** Returns the commands, subjects and protocols that `help` explains. */
export function topicsOf(language: AnyLanguage): string[] {
  const subjects = SUBJECTS.filter((subject) => entriesOf(language, subject).length > 0);
  return [...language.names, ...subjects.map(({ name }) => name), ...PROTOCOLS.keys()];
}

function helpOfWord(language: AnyLanguage, word: string): string[] {
  const name = word.toLowerCase();
  if (PROTOCOLS.has(name))
    return [...wrapped('', PROTOCOLS.get(name)!.split(' ')), `To try it: npx synod start --protocol ${name}`];
  const nearest = actionNamed(word) === undefined ? nearestWord(word, topicsOf(language)) : undefined;
  if (nearest !== undefined) throw new LineError(`there is no such topic. Did you mean ${nearest}?`);
  return helpOfCommand(language, language.find(word));
}

/** Aligns the second text of each row, and wraps it. */
export function inColumns(rows: readonly (readonly [string, string])[]): string[] {
  const width = Math.max(...rows.map(([label]) => label.length)) + 3;
  return rows.flatMap(([label, text]) => wrapped(`  ${label.padEnd(width)}`, text.split(' ')));
}

function overview(language: AnyLanguage): string[] {
  const lines = SUBJECTS.flatMap((subject) => {
    const usages = entriesOf(language, subject).map(usageOf);
    if (usages.length === 0) return [];
    return [subject.name.padEnd(SUBJECT_WIDTH) + subject.summary, ...wrapped('  ', usages, '  |  ')];
  });
  const program = language.place === 'master' ? 'run' : 'start';
  const elsewhere =
    language.place === 'remote'
      ? 'This prompt cannot crash nodes or cut links. `help crash` says what to do.'
      : `To change the protocol: \`npx synod ${program} --protocol paxos|raft|2pc|eventual\`.`;
  return [
    ...lines,
    'For more, type a command or a subject after help: `help crash`, `help cluster`.',
    ...wrapped('', elsewhere.split(' ')),
  ];
}

function helpOfCommand(language: AnyLanguage, entry: AnyEntry): string[] {
  const { action, command } = entry;
  const obstacle = language.obstacleTo(action);
  if (obstacle !== undefined) return wrapped('', obstacle.split(' '));
  const aliases = language.aliasesOf(action);
  return [
    usageOf(entry),
    ...wrapped('  ', `${sentenceOf(action)} ${command.details ?? ''}`.trim().split(' ')),
    ...(aliases.length > 0 ? [`  Aliases: ${aliases.join(', ')}`] : []),
    `  Example: ${action.name} ${command.example}`.trimEnd(),
  ];
}

function entriesOf({ offered }: AnyLanguage, { actions }: Subject): AnyEntry[] {
  return offered.filter(({ action }) => actions.includes(action));
}

function usageOf({ action, command }: AnyEntry): string {
  return `${action.name} ${command.synopsis}`.trimEnd();
}

function sentenceOf({ meaning }: Action): string {
  return `${meaning[0]!.toUpperCase()}${meaning.slice(1)}.`;
}

/** Fills lines with parts. The first line begins with `label`, and the others are indented as far. */
export function wrapped(
  label: string,
  [first, ...parts]: readonly string[],
  separator = ' ',
  width = WIDTH,
): string[] {
  const lines = [label + first];
  for (const part of parts) {
    const longer = lines.at(-1) + separator + part;
    if (longer.length < width) lines[lines.length - 1] = longer;
    else lines.push(' '.repeat(label.length) + part);
  }
  return lines;
}
