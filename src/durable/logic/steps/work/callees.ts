import type { AnyActorRef } from 'xstate';
import { isSynodError } from '../../../../../actors/support/errors.ts';
import { rootOf } from '../../../../../actors/xstate/actors.ts';
import { type ActorKey, keyOf as actorKeyOf, namesOf } from '../../../messages/addresses.ts';
import { sendCommand } from '../../commands.ts';
import { gates, idempotencyKey } from '../../gated-machine.ts';
import type { Callee } from '../../remote-invocation.ts';
import { type Call, isProtected, startsCallee } from '../call.ts';
import { ignoresCancel } from '../definition.ts';
import { isInserted } from '../insertions.ts';
import type { CalleeRequest } from '../requests.ts';
import { keyOf, type StepLog } from '../step-log.ts';
import type { LoggedStep } from '../step-states.ts';
import type { StepChildren } from './step-children.ts';
import { hashOfText } from './step-keys.ts';

const ID_LENGTH = 32;
/** A call rejects with these only after it has started its callee. */
const ENDS = ['SYNOD_ACTOR_FAILED', 'SYNOD_CANCELLED', 'SYNOD_ACTOR_ENDED', 'SYNOD_NO_SUCH_ACTOR'];

/**
 * Stores which actors the calls of a function have started. A call that fails no longer watches its callee, so the function
 * then keeps a link of its own, through which its shard can reach the callee while the function is not loaded.
 */
export class Callees {
  readonly #self: AnyActorRef;
  readonly #log: StepLog;
  readonly #children: StepChildren;

  constructor(self: AnyActorRef, log: StepLog, children: StepChildren) {
    this.#self = self;
    this.#log = log;
    this.#children = children;
  }

  /** Returns the input for the child of a call. A repeated call only waits for the actor that it has started. */
  inputOf(call: Call<CalleeRequest>): Callee {
    const step = this.#log.stepOf(call.key);
    const { callee } = step;
    const uniqueId = (): string =>
      hashOfText(`${idempotencyKey(this.#self)} ${call.key}`).slice(0, ID_LENGTH);
    const input = callee
      ? { ...namesOf(callee), isStarted: true }
      : call.request.input(call.message, uniqueId);
    const outlivesCancellation = isProtected(call) || isInserted(step) || this.#isDeaf;
    return { ...(input as Callee), ...(outlivesCancellation && { isProtected: true }) };
  }

  /** Stores the callee of a call that has just begun, or whose stored step lacks it. */
  note(call: Call): void {
    if (!startsCallee(call)) return;
    const step = this.#log.get(call.key);
    if (step === undefined || step.callee !== undefined) return;
    const hasFailed = step.status === 'error' && isSynodError(step.error) && ENDS.includes(step.error.code);
    const callee = hasFailed
      ? actorKeyOf(this.inputOf(call))
      : this.#children.get(step.child ?? '')?.getSnapshot().target;
    if (callee !== undefined) this.#log.set(call.key, { ...step, callee: [...callee] as never });
    if (hasFailed) this.keep(call.key, call);
  }

  /** Notes that a call has rejected. The actor of a conflict is not its callee, so a retry starts with the same check. */
  noteRejected(key: string, call: Call | undefined, error: unknown): void {
    if (!isSynodError(error) || error.code !== 'SYNOD_IDEMPOTENCY_CONFLICT') {
      this.keep(key, call);
      return;
    }
    const step = this.#log.stepOf(key);
    if (step.callee === undefined || step.kept !== undefined) return;
    const { callee, ...withoutCallee } = step;
    this.#log.set(key, withoutCallee);
  }

  /** @param call Undefined if the function has yet to reach the call. */
  keep(key: string, call: Call | undefined): void {
    const step = this.#log.stepOf(key);
    if (step.callee === undefined || step.kept !== undefined) return;
    const kept = call && isProtected(call) ? 'protected' : 'cancellable';
    this.#log.set(key, { ...step, kept });
    this.#send(step.callee, 'synod.watch', true, kept === 'protected' || this.#isDeaf || undefined);
  }

  /** Removes the links. The callees become independent if the function has `ended`, and are cancelled otherwise. */
  release(reason: 'cancelled' | 'stopped' | 'ended'): void {
    for (const step of this.#log.steps) {
      if (reason === 'cancelled' && step.kept === 'protected') continue;
      this.#unlink(step, reason !== 'ended');
    }
  }

  /** Removes the link to a repaired callee, whose output the function has received. */
  noteRepaired(key: string): void {
    this.#unlink(this.#log.stepOf(key), false);
  }

  #unlink(linked: LoggedStep, cancelsCallee: boolean): void {
    if (linked.kept === undefined) return;
    const { kept, ...step } = linked;
    this.#log.set(keyOf(step), step);
    this.#send(linked.callee, 'synod.unwatch', cancelsCallee);
  }

  get #isDeaf(): boolean {
    return ignoresCancel(rootOf(this.#self).getSnapshot());
  }

  #send(callee: ActorKey, type: 'synod.watch' | 'synod.unwatch', isCall: boolean, isProtected?: true): void {
    const gate = gates.get(this.#self.system);
    if (gate !== undefined)
      sendCommand(gate.referenceTo(...callee), { type, by: gate.uniqueAddressOf(), isCall, isProtected });
  }
}
