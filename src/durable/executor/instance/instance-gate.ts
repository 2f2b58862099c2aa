import type { AnyActorRef, AnyStateNode } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { parentOf } from '../../../../actors/xstate/actors.ts';
import type { SavedInstance } from '../../data/saved-machine.ts';
import type { EventGate } from '../../logic/gated-machine.ts';
import { type Outgoing, RemoteActor, referenceTo } from '../../logic/remote-actor.ts';
import type { Schedule } from '../../logic/schedule.ts';
import { invocationPath } from '../../messages/addresses.ts';
import { staticPathOf } from './children.ts';
import type { Family, FamilyOptions } from './family.ts';
import { InstanceAttempts, type InstanceAttemptsOptions } from './instance-attempts.ts';
import { InstanceFunctions, type InstanceFunctionsOptions } from './instance-functions.ts';
import type { InstanceSaver } from './instance-saver.ts';

export interface GateOptions extends FamilyOptions, InstanceAttemptsOptions, InstanceFunctionsOptions {
  hasMachine?(name: string): boolean;
}

/** Serves the calls that the machines of an instance make to their system, such as `actorOf` and `idempotencyKey`. */
export class InstanceGate implements EventGate {
  /** See {@link SavedInstance.firedMs}. */
  firedMs: number | undefined;
  /** Undefined until a durable function needs it. */
  usedFunctions: InstanceFunctions | undefined;
  readonly #options: GateOptions;
  readonly #family: Family;
  readonly #saver: InstanceSaver;
  /** Created on demand, because most actors use no `withRetry`. */
  #attempts: InstanceAttempts | undefined;

  constructor(options: GateOptions, family: Family, saver: InstanceSaver) {
    this.#options = options;
    this.#family = family;
    this.#saver = saver;
  }

  get outgoing(): Outgoing {
    return this.#options.outgoing;
  }

  get attempts(): InstanceAttempts {
    this.#attempts ??= new InstanceAttempts(this.#options, this.#family);
    return this.#attempts;
  }

  get functions(): InstanceFunctions {
    this.usedFunctions ??= new InstanceFunctions(this.#options, this.#family);
    return this.usedFunctions;
  }

  /** Undefined while the instance has had no attempt. */
  get usedAttempts(): InstanceAttempts | undefined {
    return this.#options.remote === undefined ? this.#attempts : this.attempts;
  }

  attach(root: AnyActorRef): void {
    this.#family.attach(root);
  }

  noteEntry(actor: AnyActorRef, state: AnyStateNode, context: unknown): void {
    this.#saver.noteEntry(actor, state, context);
  }

  untilOccurrence(nextMs: Schedule['nextMs']): number {
    const nowMs = this.#options.timeMs();
    this.firedMs ??= 0;
    // The clock may have been set back, or the actor may have moved to a host whose clock is behind.
    return nextMs(Math.max(nowMs, this.firedMs)) - nowMs;
  }

  timeMs(): number {
    return this.#options.timeMs();
  }

  hasMachine(name: string): boolean {
    return this.#options.hasMachine?.(name) === true;
  }

  warnOnce(topic: string, warning: () => SynodError): void {
    this.#options.warnOnce?.(topic, warning);
  }

  noteFired(dueMs: number): void {
    if (this.firedMs !== undefined) this.firedMs = Math.max(this.firedMs, Math.ceil(dueMs));
  }

  addressOf(actor: AnyActorRef): RemoteActor {
    return this.#family.addresses.addressOf(actor);
  }

  uniqueAddressOf(child?: AnyActorRef): RemoteActor {
    const { key, incarnation, outgoing } = this.#options;
    return new RemoteActor(
      ...key,
      invocationPath(child ? this.#family.numberOf(child) : 0, incarnation),
      outgoing,
    );
  }

  referenceTo(machine: string, id: string): RemoteActor {
    return referenceTo(machine, id, [], this.outgoing);
  }

  childKey(child: AnyActorRef): string {
    const { key, incarnation } = this.#options;
    const { addresses } = this.#family;
    const number =
      parentOf(child) === undefined
        ? 0
        : (addresses.aliasOf(child)?.keyNumber ?? this.#family.numberOf(child));
    if (incarnation === '') return `${key.join('/')}/${addresses.pathOf(child).join('/')}#${number}`;
    const path = staticPathOf(child, (member) => addresses.aliasOf(member)?.keyName);
    return `${key.join('/')}/${path.join('/')}#${number}@${incarnation}`;
  }
}
