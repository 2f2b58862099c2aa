import type { AnyActorLogic, AnyActorRef, InputFrom } from 'xstate';
import { isWellFormedString } from '../../../actors/encoding/plain-data.ts';
import { BadOptionError } from '../../../actors/support/errors.ts';
import {
  anything,
  checkOption,
  checkOptions,
  flag,
  optionsOf,
  type Rule,
  required,
  text,
} from '../../../actors/support/options.ts';
import { isActor, rootOf } from '../../../actors/xstate/actors.ts';
import { sendCommand } from './commands.ts';
import { gates } from './gated-machine.ts';
import { localMachineName, localReference } from './local-actors.ts';
import { REFER_TO, type RemoteActor } from './remote-actor.ts';
import { checkNotInBody } from './steps/scope.ts';

type InputOf<Target> = [Target] extends [AnyActorLogic] ? InputFrom<Target> : unknown;

/** Options for {@link startActor}. `input` is required if the machine declares an input. */
export type StartActorOptions<Target = unknown> = {
  /** The actor's id: 1 to 512 bytes in UTF-8. */
  readonly id: string;
  /**
   * Accepts an existing function or job even if it was started with a different input, and drops this input. By
   * default, that is a conflict. An existing statechart is always accepted.
   */
  readonly keepExisting?: boolean | undefined;
} & (undefined extends InputOf<Target>
  ? {
      /** The input of the machine. An existing actor keeps its own. */
      readonly input?: InputOf<Target>;
    }
  : {
      /** The input of the machine. An existing actor keeps its own. */
      readonly input: InputOf<Target>;
    });

/** Ids are limited in length because they are part of journal keys. */
const ID_BYTES_MAX = 512;

export const ACTOR_ID: Rule = required({
  expected: `a string of 1 to ${ID_BYTES_MAX} bytes in UTF-8`,
  accepts: (value) => isWellFormedString(value) && value !== '' && Buffer.byteLength(value) <= ID_BYTES_MAX,
});

const SELF = required({
  expected:
    'the `self` argument of an action or of invoked logic. A durable function receives its own `actorOf` and `start`, and a job that starts actors must become one with `fromSteps`',
  accepts: (value) => typeof value === 'object' && value !== null && isActor(value),
});
const MACHINE_NAME = required(text);
const START_OPTIONS = required(
  optionsOf<StartActorOptions>({ id: ACTOR_ID, input: anything, keepExisting: flag }),
);

/**
 * Returns a reference to an actor of the system, without checking that the actor exists.
 *
 * Under plain `createActor`, the reference sends to the XState actor with the `systemId` `MACHINE/ID`. If there
 * is none, it drops the event.
 *
 * @typeParam Target The actor's machine or a union of its events, to type-check the events.
 * @param machine The name under which the machines module exports the machine.
 * @throws BadOptionError if the machine is unknown or the id is invalid.
 *
 * @example
 * export const customer = createMachine({
 *   on: {
 *     leave: { actions: sendTo(({ self }) => actorOf<typeof account>(self, 'account', self.id), { type: 'close' }) },
 *   },
 * });
 */
export function actorOf<Target = unknown>(
  self: AnyActorRef,
  machine: string,
  id: string,
): RemoteActor<Target> {
  // The `self` of a function or a job is a reference.
  const isReference = REFER_TO in Object(self);
  if (!isReference) checkOption(SELF, self, 'self');
  checkOption(MACHINE_NAME, machine, 'machine');
  checkOption(ACTOR_ID, id, 'id');
  if (isReference) {
    const reference = (self as unknown as RemoteActor)[REFER_TO](machine, id);
    if (reference === undefined) throw new BadOptionError('self', self, SELF.expected);
    return reference as RemoteActor<Target>;
  }
  const gate = gates.get(self.system);
  gate?.outgoing.checkKey?.([machine, id]);
  const reference = gate?.referenceTo(machine, id) ?? localReference(self, machine, id);
  return reference as RemoteActor<Target>;
}

/**
 * Starts an independent actor unless the id already exists, and returns a reference to it. Events that the
 * caller sends afterwards arrive after the start. If the id belongs to a function with a different input, the start
 * becomes a dead letter.
 *
 * In an action or in `assign`, the start is stored together with the transition. It therefore happens exactly once,
 * and not at all if the transition fails the actor. A promise or a callback may run again after a crash, and finds that
 * the id exists. Under plain `createActor`, nothing is started, and the result is that of {@link actorOf}.
 *
 * @typeParam Target The actor's machine, to type-check the input and the events.
 * @throws BadOptionError if the machine is unknown or the id is missing or invalid.
 * @throws DataLossError if the input cannot be stored.
 *
 * @example
 * export const subscription = createMachine({
 *   entry: ({ self }) => {
 *     startActor<typeof invoice>(self, 'invoice', { id: `${self.id}-1`, input: { cents: 900 } });
 *   },
 * });
 */
export function startActor<Target = unknown>(
  self: AnyActorRef,
  machine: string,
  options: StartActorOptions<Target>,
): RemoteActor<Target> {
  checkNotInBody('the imported `startActor`');
  checkOptions(START_OPTIONS, options);
  checkOption(SELF, self, 'self');
  const reference = actorOf(self, machine, options.id);
  const by = gates.get(self.system)?.addressOf(self);
  const { input, keepExisting } = options;
  if (by !== undefined) sendCommand(reference, { type: 'synod.start', by, input, keepExisting });
  return reference as RemoteActor<Target>;
}

/**
 * Returns a reference to the top-level actor that `self` belongs to, even if `self` is one of its children.
 * The reference can be sent to other actors in events, and stays valid across restarts. Under plain
 * `createActor`, it sends to the root actor.
 *
 * @example
 * export const reservation = createMachine({
 *   // The stock actor can keep `replyTo` in its context, and send to it later.
 *   entry: ({ self }) => actorOf(self, 'stock', 'books').send({ type: 'reserve', replyTo: referenceOf(self) }),
 * });
 */
export function referenceOf<Target = unknown>(self: AnyActorRef): RemoteActor<Target> {
  checkOption(SELF, self, 'self');
  const root = rootOf(self);
  const reference =
    gates.get(self.system)?.addressOf(root) ?? localReference(self, localMachineName(root), root.id);
  return reference as RemoteActor<Target>;
}
