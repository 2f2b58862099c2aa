/* A process without the machines cannot reject a misspelled name, so it compares names with the stored actors. */
import { isSynodError } from '../../../actors/support/errors.ts';
import type { ActorFilter } from '../../durable/operating/types.ts';
import { quotingHint } from '../../tools/inspector/api/attribute-text.ts';
import type { Run } from './subcommand.ts';
import { note } from './terminal.ts';
import { nameText } from './wording.ts';

const NAMES_SHOWN = 30;

/** Returns a message if no actor has the machine, and the source has not checked its name. */
export async function unknownMachine(run: Run, machine: string | undefined): Promise<string | undefined> {
  if (run.hasMachines || machine === undefined) return undefined;
  const machines = new Set((await run.operator.count({}, run.signal)).groups.map((group) => group.machine));
  if (machines.has(machine)) return undefined;
  return `no actor has the machine ${nameText(machine)}. The machines that have actors are: ${namesText(machines)}`;
}

async function unknownState(run: Run, { machine, matches }: ActorFilter): Promise<string | undefined> {
  if (run.hasMachines || matches === undefined) return undefined;
  const ofMachine = machine === undefined ? {} : { machine };
  if ((await run.operator.count({ ...ofMachine, matches }, run.signal)).total > 0) return undefined;
  const states = Object.keys((await run.operator.count(ofMachine, run.signal)).byState);
  return `no actor is in the state ${JSON.stringify(matches)}. The states that have actors are: ${namesText(states)}`;
}

export async function warnOfUnknownNames(run: Run, filter: ActorFilter): Promise<void> {
  const warning = (await unknownMachine(run, filter.machine)) ?? (await unknownState(run, filter));
  if (warning !== undefined) note(run.terminal, `synod: warning: ${warning}`);
}

export async function noteNoMatch(run: Run, filter: ActorFilter): Promise<void> {
  note(run.terminal, 'No actors match.');
  const hint = quotingHint(filter.attributes);
  if (hint !== undefined) note(run.terminal, `${hint}, and keep the quotes from the shell.`);
  await warnOfUnknownNames(run, filter);
}

/** Awaits work on one actor. If the actor does not exist, checks the name of its machine. */
export async function checkingMachine<Result>(
  run: Run,
  machine: string,
  work: Promise<Result>,
): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    if (isSynodError(error) && error.code === 'SYNOD_NO_SUCH_ACTOR')
      await warnOfUnknownNames(run, { machine });
    throw error;
  }
}

function namesText(names: Iterable<string>): string {
  const sorted = [...names].sort();
  const more = sorted.length > NAMES_SHOWN ? ` and ${sorted.length - NAMES_SHOWN} more` : '';
  return `${sorted.slice(0, NAMES_SHOWN).map(nameText).join(', ') || 'none'}${more}`;
}
