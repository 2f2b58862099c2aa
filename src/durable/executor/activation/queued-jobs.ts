import type { JobStart } from '../../data/queues/queued-job.ts';
import { queuedStateOf } from '../../data/queues/queued-job.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import { DATA_BYTES_MAX } from '../../data/user-data.ts';
import { limitKeyOf, priorityOf } from '../../logic/retry/attempt.ts';
import type { JobCode } from '../../logic/steps/definition.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { machineOf } from '../../messages/addresses.ts';
import type { JobPlace, JobSummary, MachineSummary, State } from '../../messages/executor-messages.ts';
import type { Interception } from '../instance/interception.ts';
import type { DeployedCode } from './deployed-code.ts';
import { Snapshots } from './snapshots.ts';
import { attributesOfSaved } from './stored-terms.ts';

/** Only the function knows whether a larger input leaves room for its step. */
const INPUT_BYTES_MAX = DATA_BYTES_MAX / 2;

/** The executor's part in queueing a job without an XState actor. The shard does that alone if it needs no user code. */
export class QueuedJobs {
  readonly #deployed: DeployedCode;
  /** An in-memory actor is never unloaded, and a race test follows the XState actors. */
  readonly #loadsAllJobs: boolean;

  constructor(deployed: DeployedCode, interception: Interception | undefined) {
    this.#deployed = deployed;
    this.#loadsAllJobs = !deployed.isDurable || interception !== undefined;
  }

  /** Returns the queue of a job, and what a shard needs to queue it by itself, if it can. */
  describe(machine: string): Pick<MachineSummary, 'job' | 'jobQueue'> {
    const job = this.#jobNamed(machine);
    if (job === undefined) return {};
    const jobQueue = job.summary.queue;
    if (this.#loadsAllJobs || job.code.computesPlace || this.#deployed.attributes.has(machine))
      return { jobQueue };
    return { jobQueue, job: { ...job.summary, ...placeFor(job.code, undefined) } };
  }

  /**
   * Evaluates the `key`, the `priority` and the attributes of a job, and returns the state in which it waits. Returns undefined if
   * the actor has to start as usual: it is no such job, its attributes read its children, or it has a problem that its function reports.
   */
  queue(
    start: Omit<JobStart, 'job'>,
    inputBytes: number,
  ): { readonly state: State; readonly job: JobSummary } | undefined {
    const { actor, input } = start;
    const job = this.#jobNamed(machineOf(actor));
    if (job === undefined || this.#loadsAllJobs || inputBytes > INPUT_BYTES_MAX) return undefined;
    const { machine } = this.#deployed.machineNamed(machineOf(actor))!;
    const snapshots = new Snapshots(actor, this.#deployed);
    let attributes!: ReturnType<typeof attributesOfSaved>;
    const pack = (saved: SavedInstance): Uint8Array => {
      const bytes = snapshots.pack(saved);
      attributes = attributesOfSaved(actor, machine, saved, this.#deployed.attributes);
      return bytes;
    };
    try {
      const state = queuedStateOf({ ...start, job: { ...job.summary, ...placeFor(job.code, input) } }, pack);
      return snapshots.hasLosses || attributes.readsChildren
        ? undefined
        : { state: { ...state, ...attributes.values }, job: job.summary };
    } catch {
      // The function meets the same error, and fails in the usual way.
      return undefined;
    }
  }

  #jobNamed(machine: string): { readonly code: JobCode; readonly summary: JobSummary } | undefined {
    const definition = functionOf(this.#deployed.machineNamed(machine)?.machine);
    if (definition?.job === undefined) return undefined;
    const { job: code, signature } = definition;
    const { queue } = code.policy;
    if (queue === undefined || !this.#deployed.code.queues.has(queue)) return undefined;
    return { code, summary: { name: code.step.name, id: code.step.id, queue, signature } };
  }
}

function placeFor({ policy }: JobCode, input: unknown): JobPlace {
  return { key: limitKeyOf(policy, input), priority: priorityOf(policy, input) };
}
