import { type Effect, warn } from '../../../../../actors/core/effects.ts';
import type { Program, ProgramContext } from '../../../../../actors/core/program.ts';
import type { NodeWorker } from '../../../../../actors/core/worker.ts';
import { sharedTimeMemory } from '../../../../../actors/hosts/hosted/shared-time.ts';
import { setup } from '../../../../../actors/xstate/library.ts';
import type { ActorSystemProgramOptions } from '../../../programs/local.ts';
import { executorOf } from '../../../programs/shard-program.ts';
import { actorSettings } from '../../../settings.ts';
import type { Database, Release } from '../../fleet/database.ts';
import { RENEWALS_PER_LEASE } from '../../fleet/leases/lease.ts';
import { MEMBER, type ToShardFrame } from '../../fleet/link-messages.ts';
import { Member, type MemberOptions } from './member.ts';

/** Even without a grace period for its actors, a closing member needs time to free its shards. */
const GRACE_MS_MIN = 1000;

export interface MemberActors extends Omit<ActorSystemProgramOptions, 'isDurable'> {
  readonly release: Release;
  /** The number of executor threads, which all shards share. */
  readonly threads: number;
}

/** The options must be plain data. */
export interface MemberProgramOptions extends Pick<MemberOptions, 'id' | 'shards' | 'leaseMs'> {
  /** Undefined for a member that only carries the calls of its clients. */
  readonly actors: MemberActors | undefined;
}

type Warn = { readonly type: 'warn'; readonly warning: Error };

/** Returns a function that makes the member's node emit a warning. */
export function warnThrough({ inject }: ProgramContext): (warning: Error) => void {
  return (warning) => inject!(MEMBER, { type: 'warn', warning } as Warn);
}

/** Creates the program of a member. Its executors load first, so that code which cannot start never joins. */
export async function memberProgram(
  context: ProgramContext,
  { id, shards, leaseMs, actors: given }: MemberProgramOptions,
  database: Database,
  hooks: Pick<MemberOptions, 'convertRows' | 'endsRun'>,
): Promise<Program> {
  const services = context as Required<ProgramContext>;
  const timeMemory = sharedTimeMemory();
  const actors = given && (await startExecutors(services, given, timeMemory));
  const wake = (): void => services.inject(MEMBER, { type: 'wake' });
  const member = new Member({
    id,
    node: context.node,
    shards,
    leaseMs,
    database,
    ...hooks,
    services,
    timeMemory,
    actors,
    wake,
  });
  const machine = setup({
    types: {} as { events: ToShardFrame | Warn | { readonly type: 'wake' } },
    actions: {
      submit({ event }): Effect[] {
        member.submit(event as ToShardFrame);
        return [];
      },
      warn: ({ event }): Effect[] => [warn((event as Warn).warning)],
      takeTurn: (): Effect[] => member.takeTurn(),
    },
  }).createMachine({
    id: MEMBER,
    entry: 'takeTurn',
    on: { toShard: { actions: 'submit' }, wake: { actions: 'takeTurn' }, warn: { actions: 'warn' } },
  });
  const graceMs = Math.max(actors?.settings.closeGraceMs ?? 0, GRACE_MS_MIN);
  return {
    roles: { [MEMBER]: machine },
    start: [{ role: MEMBER, input: undefined }],
    hosted: {
      charts: actors?.workers[0]?.charts ?? {},
      actors: () => member.nodes.flatMap((node) => [...node.actors()]),
    },
    drain: {
      graceMs,
      // If the member gives up, its shards wait for the rest of its lease, so a longer lease justifies a longer attempt.
      timeoutMs: Math.max(graceMs, leaseMs / RENEWALS_PER_LEASE),
      quiesce: (done) => member.quiesce(done),
      begin: (done) =>
        member.close(() => {
          database.close();
          done();
        }),
    },
  };
}

async function startExecutors(
  { startWorker }: Required<ProgramContext>,
  {
    release,
    threads,
    machines,
    config,
    resultsWaitMs,
    inspection,
    callerChannel,
    ...overrides
  }: MemberActors,
  timeMemory: SharedArrayBuffer,
): Promise<MemberOptions['actors']> {
  const settings = { ...actorSettings(overrides), resultsWaitMs, inspection, callerChannel };
  const executor = executorOf(machines, { ...settings, isDurable: true, isShared: true, timeMemory }, config);
  const workers: NodeWorker[] = await Promise.all(
    Array.from({ length: threads }, () => startWorker(executor)),
  );
  return { release, settings, workers };
}
