import { rmSync } from 'node:fs';
import { expect } from 'chai';
import type { RaceFoundError, RaceOptions, RaceTestResult } from 'synod/testing';
import * as races from '../../../../../fixtures/races/index.ts';
import type { Race } from '../../../../../fixtures/races/race.ts';
import { testRaces } from '../patient.ts';

type AnyRace = Race<object, unknown>;

export const CLASSIC_RACES = Object.entries(races) as unknown as [string, AnyRace][];

export function search(
  race: Race<never, never> | AnyRace,
  kind: 'racy' | 'fixed',
  options: Partial<RaceOptions<object>> = {},
): Promise<RaceTestResult> {
  const { invariant, scenario, check, [kind]: machines } = race as AnyRace;
  return testRaces({ machines, ...(invariant && { invariant }), ...options }, async (system) =>
    check(await scenario(system, 'a')),
  );
}

/** Resolves with the error of a search that must find a race. */
export async function raceIn(searched: Promise<RaceTestResult>): Promise<RaceFoundError> {
  const outcome = await searched.catch((error: RaceFoundError) => error);
  if (!('code' in outcome)) throw new Error(`no race was found in ${outcome.orders} orders`);
  if (outcome.code !== 'SYNOD_RACE_FOUND') throw outcome;
  if (outcome.traceFile !== undefined) rmSync(outcome.traceFile, { force: true });
  return outcome;
}

/** Expects the search to find a race with its defaults, and to report it in at most 20 lines. */
export async function expectBriefReport(race: AnyRace, seed: number): Promise<void> {
  const { message } = await raceIn(search(race, 'racy', { seed }));
  expect(message.split('\n').length, message).to.be.at.most(20);
  expect(message).to.match(/^> .*\n[\s\S]*The test passes/m);
}

/** Resolves with the lines that a search writes to stderr. */
export async function saidBy(searching: () => Promise<unknown>): Promise<string[]> {
  const { write } = process.stderr;
  const lines: string[] = [];
  process.stderr.write = (line: string) => lines.push(line) > 0;
  try {
    await searching();
  } finally {
    process.stderr.write = write;
  }
  return lines;
}
