import { readFileSync, writeFileSync } from 'node:fs';
import { moduleExists, pathOf } from '../../actors/support/module-files.ts';
import { isError } from '../../actors/support/realms.ts';
import { EXIT_FAILED, EXIT_OK, UsageError } from '../support/exit-status.ts';
import type { OutputKind } from '../support/output-file.ts';
import { versionOfPackage } from '../support/version.ts';
import { RecordedSession } from '../tools/inspector/sessions/recorded-session.ts';
import { type Explored, replayModel, traceModel } from '../tools/model-checker/explore.ts';
import { isBuiltIn, loadSettings } from '../tools/model-checker/explore-protocol.ts';
import type { WorldEvent } from '../tools/model-checker/world-events.ts';
import { movedModule, relativeModule } from '../traces/relative-module.ts';
import { TRACE_VERSION } from '../traces/trace.ts';
import { type InspectArguments, showPage } from './inspect-option.ts';
import { showExplanation } from './output/explore-report.ts';
import { writeOut } from './output/streams.ts';

export const SAVED_RUN: OutputKind = { name: 'a saved run', signature: '{"smallWorld":' };

/** The file format of a counterexample of the model checker. */
export interface SavedRun {
  readonly smallWorld: 1;
  readonly settings: {
    /** The name of a built-in protocol, or the URL of a module. */
    readonly protocol: string;
    readonly nodes: number | undefined;
    readonly operations: number | undefined;
    readonly after?: readonly WorldEvent[];
  };
  readonly events: readonly WorldEvent[];
}

export function savedRunOf(
  world: Pick<SavedRun['settings'], 'protocol' | 'after'>,
  { bounds: { nodes, operations }, found }: Explored,
): SavedRun {
  return { smallWorld: 1, settings: { ...world, nodes, operations }, events: found?.events ?? [] };
}

/** @param option The name of the option that has the path. */
export function writeSavedRun(option: string, file: string, run: SavedRun): void {
  const module = relativeModule(file, run.settings.protocol);
  try {
    writeFileSync(file, `${JSON.stringify({ ...run, module })}\n`);
  } catch (error) {
    throw new UsageError(`${option}: ${isError(error) ? error.message : String(error)}`);
  }
}

/** @param module Replaces the module of a user's protocol. */
export function readSavedRun(file: string, module: string | undefined): SavedRun {
  let run: (SavedRun & { readonly module?: string }) | null;
  try {
    run = JSON.parse(readFileSync(file, 'utf8'));
  } catch (error) {
    throw new UsageError(`${file}: ${isError(error) ? error.message : String(error)}`);
  }
  const recorded = run?.settings?.protocol;
  if (run?.smallWorld !== 1 || !Array.isArray(run.events) || !(isBuiltIn(recorded) || pathOf(recorded!)))
    throw new UsageError(`${file} was not written by synod explore --save`);
  if (isBuiltIn(recorded)) return run;
  const protocol = module ?? movedModule(file, recorded!, run.module);
  if (!isBuiltIn(protocol) && !moduleExists(protocol))
    throw new UsageError(
      `${file}: the protocol was at ${pathOf(protocol)}, which does not exist. Name its module with --protocol`,
    );
  return { ...run, settings: { ...run.settings, protocol } };
}

/** Replays a run and prints its steps. Returns the exit status. */
export async function replaySavedRun({ settings, events }: SavedRun, json: boolean): Promise<number> {
  const story = await replayModel(await loadSettings(settings), events);
  writeOut(`${json ? JSON.stringify(story) : showExplanation(story)}\n`);
  return story.violation === undefined ? EXIT_OK : EXIT_FAILED;
}

export async function inspectSavedRun(
  { settings, events }: SavedRun,
  options: InspectArguments,
  signal: AbortSignal,
): Promise<void> {
  if (events.length === 0) throw new UsageError('the run has no events to inspect');
  const traced = await traceModel(await loadSettings(settings), events);
  const run = { world: 'simulated', protocol: settings.protocol, seed: 0 } as const;
  const header = { trace: 'synod', version: TRACE_VERSION, program: versionOfPackage(), run } as const;
  await showPage(new RecordedSession({ file: 'synod explore', header, ...traced }, traced), options, signal);
}
