import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { renameWithRetry } from '../../../../actors/storage/folder/files.ts';
import { BadOptionError } from '../../../errors.ts';
import type { RecordedInjection } from '../../../traces/experiment-record.ts';
import type { WholeSchedule } from './schedule.ts';

/** The first line of a file of saved runs. Each following line is one run. */
interface Header {
  readonly kept: 'synod';
  readonly version: 1;
  readonly protocol: string;
}

/** The significant digits of saved numbers. A saved run only needs to resemble the original run. */
const DIGITS = 4;

/**
 * Reads the runs that an earlier search saved. Returns an empty array if the file does not exist.
 * @throws BadOptionError if the file has a different format or belongs to a different protocol.
 */
export function readKeptRuns(file: string, protocol: string): WholeSchedule[] {
  if (!existsSync(file)) return [];
  const [first = '', ...lines] = readFileSync(file, 'utf8').split('\n');
  const header = parsed(first) as Partial<Header> | undefined;
  if (header?.kept !== 'synod' || header.version !== 1)
    throw new BadOptionError('keep', file, 'a file written by a guided search, or a new file');
  if (header.protocol !== protocol)
    throw new BadOptionError(
      'keep',
      file,
      `a file for ${protocol} (this file has runs of ${header.protocol})`,
    );
  return lines.filter(Boolean).map((line, index) => {
    const run = parsed(line);
    if (isSchedule(run)) return run;
    throw new BadOptionError(
      'keep',
      file,
      `an intact file (delete line ${index + 2}, which is not a valid run)`,
    );
  });
}

/** Replaces the file atomically. */
export function writeKeptRuns(file: string, protocol: string, runs: readonly WholeSchedule[]): void {
  const header: Header = { kept: 'synod', version: 1, protocol };
  const lines = [header, ...runs].map((value) => JSON.stringify(value, rounded));
  const unfinished = `${file}.new`;
  writeFileSync(unfinished, `${lines.join('\n')}\n`);
  renameWithRetry(unfinished, file);
}

function rounded(_name: string, value: unknown): unknown {
  return typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(DIGITS)) : value;
}

function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

function isSchedule(value: unknown): value is WholeSchedule {
  const { seed, nodes, recorded } = (value ?? {}) as Partial<WholeSchedule>;
  const { faults, storm } = recorded ?? {};
  return (
    Number.isSafeInteger(seed) &&
    Number.isSafeInteger(nodes) &&
    typeof faults === 'object' &&
    Array.isArray(storm?.strikes) &&
    Array.isArray(storm.afterwards) &&
    [...storm.strikes, ...storm.afterwards].every(isInjection)
  );
}

function isInjection(value: unknown): value is RecordedInjection {
  const { fault, kind, waitMs, steps, draws } = (value ?? {}) as Partial<RecordedInjection>;
  const isTimed = [kind, waitMs, steps].every((number) => typeof number === 'number');
  return typeof fault === 'string' && isTimed && Array.isArray(draws);
}
