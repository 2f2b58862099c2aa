import type { Program, ProgramContext } from '../../../actors/core/program.ts';
import { afterAll, drainTogether } from '../../../actors/hosts/hosted/drain-together.ts';
import type { HostedNode } from '../../../actors/hosts/hosted/hosted-node.ts';
import type { JournalView } from '../../../actors/storage/journal.ts';
import type { Application } from '../application/application.ts';
import type { Resign } from '../replica-messages.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { applyToJournal, type JournalOperation, ReplicatedRecords } from './journal-operations.ts';
import { type Leave, type LessorInput, lessor } from './leases/lessor.ts';
import { primary } from './primary.ts';
import type { ProgramRunOptions } from './program-run.ts';

/** A lease lasts several election timeouts, because its expiry aborts and reruns the work of a worker. */
const LEASE = { electionTimeouts: 4, msMin: 2000 };

/** The messages that the roles of a program repeat even while the cluster is idle. */
export const PROGRAM_KEEP_ALIVES = ['leaseHeartbeat'];

/** A program that survives the loss of its node. */
export interface ReplicatedProgram<Query, Answer>
  extends Pick<Application, 'name' | 'module' | 'workers' | 'sharedWorkers' | 'graceMs'> {
  /** Creates the program, which runs only on the leader. Its journal is replicated. */
  readonly program: NonNullable<Application['program']>;
  /** Answers a query from the program's journal. Can run on any node. */
  query(query: Query, journal: JournalView): Answer;
}

/**
 * Creates an application whose state is a program's journal. A node that loads it runs the program while it
 * is the leader.
 */
export function replicatedProgram<Query, Answer>({
  query,
  ...application
}: ReplicatedProgram<Query, Answer>): Application<JournalOperation, number | boolean, Query, Answer> {
  return {
    ...application,
    apply: applyToJournal,
    query: (input, state) => query(input, new ReplicatedRecords(() => state)),
  };
}

/** Returns the name of the role that runs an application's program. */
export function programRoleOf(application: string): string {
  return `program-${application}`;
}

/** How a protocol elects its leader. */
interface Elections extends Pick<ProgramRunOptions, 'leaderRole'> {
  readonly electionTimeoutMs: number;
}

/**
 * Starts the workers of the applications that have a program. Returns the roles and hooks that a node runs
 * for them alongside its replica.
 */
export async function programsOf(
  applications: readonly Application[],
  { leaderRole, electionTimeoutMs }: Elections,
  state: ReplicatedState,
  { node, clock, random, timeMs, alarm, inject, tracer, processId, startWorker }: ProgramContext,
): Promise<Pick<Program, 'roles' | 'start' | 'hosted' | 'drain'>> {
  const withPrograms = applications.filter(({ program }) => program !== undefined);
  if (withPrograms.length === 0) return { roles: {}, start: [] };
  const lacksServices =
    timeMs === undefined || alarm === undefined || inject === undefined || startWorker === undefined;
  if (lacksServices) throw new TypeError('this host does not provide the services needed to run programs');
  const services = { clock, random, timeMs, alarm, inject, processId, ...(tracer && { tracer }) };
  const running = new Map<string, HostedNode>();
  let onAllStopped: (() => void) | undefined;
  const leaseMs = Math.max(LEASE.msMin, LEASE.electionTimeouts * electionTimeoutMs);
  const inputs = await Promise.all(
    withPrograms.map(
      async ({ name, program, workers: references = [], sharedWorkers }): Promise<ProgramRunOptions> => {
        const role = programRoleOf(name);
        const runs = (hosted: HostedNode | undefined) => {
          if (hosted === undefined) running.delete(role);
          else running.set(role, hosted);
          if (running.size === 0) onAllStopped?.();
        };
        const workers = await Promise.all(references.map(startWorker));
        const data = {
          application: name,
          state: () => state.reader(name),
          version: () => state.version(name),
          isReplaying: () => state.isReplaying,
          whyDiffers: () => state.agreement.errorOf(node, name)?.message,
          isSuspected: () => state.agreement.handlingOf(name) === 'wait',
        };
        const leases = sharedWorkers && { version: sharedWorkers.version, leaseMs };
        return {
          node,
          role,
          leaderRole,
          ...data,
          program: program!,
          workers,
          leases,
          services,
          runs,
        };
      },
    ),
  );
  const onClosed = new Map<string, () => void>();
  const lessors = inputs.flatMap(({ role: programRole, application, workers }, at) => {
    const { sharedWorkers, graceMs = 0 } = withPrograms[at]!;
    if (sharedWorkers === undefined) return [];
    return workers.map((worker, index): LessorInput => {
      const role = `lessor-${index}-${application}`;
      const closed = () => onClosed.get(role)!();
      return { ...sharedWorkers, role, programRole, worker, index, graceMs, services, closed };
    });
  });
  /** Only the current run can store the results of its work, so a leader resigns after its programs have drained. */
  const handOver = (done: () => void): void =>
    drainTogether([...running.values()], () => {
      inject(leaderRole, { type: 'resign' } satisfies Resign);
      if (running.size === 0) done();
      else onAllStopped = done;
    });
  const leave = (done: () => void, drainMs: number): void => {
    const leaves = lessors.map(({ role }) => (closed: () => void): void => {
      onClosed.set(role, closed);
      inject(role, { type: 'leave', drainMs } as Leave);
    });
    afterAll([handOver, ...leaves], done);
  };
  return {
    hosted: {
      isWithRoles: true,
      machines: Object.assign({}, ...applications.map(({ machines }) => machines)),
      charts: Object.assign({}, ...inputs.map(({ workers }) => workers[0]?.charts)),
      *actors() {
        for (const hosted of running.values()) yield* hosted.actors();
      },
    },
    drain: {
      graceMs: Math.max(...withPrograms.map(({ graceMs = 0 }) => graceMs)),
      quiesce(done) {
        // A follower serves the calls of its process without its workers.
        if (running.size === 0) leave(done, Number.POSITIVE_INFINITY);
        else
          afterAll(
            Array.from(running.values(), (hosted) => hosted.quiesce.bind(hosted)),
            done,
          );
      },
      begin: (done) => leave(done, 0),
    },
    roles: Object.fromEntries([
      ...inputs.map(({ role }) => [role, primary]),
      ...lessors.map(({ role }) => [role, lessor]),
    ]),
    start: [...inputs, ...lessors].map((input) => ({ role: input.role, input })),
  };
}
