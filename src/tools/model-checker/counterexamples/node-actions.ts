import { type Message, roleOf } from '../../../../actors/core/address.ts';
import { showMessage } from '../../../traces/show-contents.ts';
import { showValue } from '../../../traces/show-record.ts';
import type { Claim } from '../claims.ts';
import type { ClusterModel } from '../cluster-model.ts';
import { lostResponseOf } from '../event-steps.ts';
import { CENTURY_MS } from '../liveness/fair-run.ts';
import { roundedMs } from '../nodes/identity.ts';
import type { NodeState, Step } from '../nodes/node-states.ts';
import type { WorldEvent } from '../world-events.ts';

/** A node's response to an event, together with the actions that caused it. */
export interface NodeAction {
  readonly event: WorldEvent;
  readonly node: string;
  /** The trigger as shown to users, for example `receives VOTE-YES`. */
  readonly cause: string;
  /** The senders of the received messages. */
  readonly senders: readonly string[];
  /** The visible effects, as shown to users. */
  readonly consequences: readonly string[];
  /** Describes the messages that this action's timer is the first to overtake. */
  readonly overtaken: readonly string[];
  readonly claims: readonly Claim[];
  readonly hasAnswered: boolean;
  readonly isViolation: boolean;
  /** The previous action of the same node, and the action that sent the frame. */
  readonly causes: readonly NodeAction[];
}

export const ADVANCES = 'advances its clock';

/** Describes the trigger of an action. `frames` are the frames that arrive or are lost. */
export function causeOf(
  model: ClusterModel,
  event: WorldEvent,
  frames: readonly number[],
  before?: NodeState,
  elapsedMs = 0,
): string {
  const isDown = before?.phase === 'down';
  const request = 'operation' in event ? model.operations[event.operation]!.name : undefined;
  if (isDown && (request !== undefined || frames.length > 0))
    return `is down, and misses ${request ?? messagesIn(model, frames)}`;
  if ('fate' in event)
    return `${event.fate === 'lost' ? 'never receives' : 'does not yet receive'} ${request}`;
  switch (event.kind) {
    case 'start':
      return 'starts';
    case 'resume':
      if (isDown) return 'restarts';
      return before!.phase === 'flush' ? 'completes a flush' : 'continues';
    case 'retry':
      return `is asked again to ${request}`;
    case 'deliver':
      return `receives ${messagesIn(model, frames)}`;
    case 'release':
      return `belatedly receives ${messagesIn(model, frames)}`;
    case 'hold':
      return `does not yet receive ${event.isCopy ? 'a duplicate of ' : ''}${messagesIn(model, frames)}`;
    case 'lose':
    case 'cut':
    case 'cutOff':
      return `never receives ${messagesIn(model, frames)}`;
    case 'ask':
      return `is asked to ${request}`;
    case 'crash':
      return event.staysDown ? 'crashes' : 'crashes and restarts';
    default:
      if (event.kind === 'idle' && event.ms === CENTURY_MS) return `${ADVANCES} by a century`;
      return model.protocol.user === undefined ? ADVANCES : `${ADVANCES} by ${roundedMs(elapsedMs)} ms`;
  }
}

export function consequencesOf(
  model: ClusterModel,
  event: WorldEvent,
  before: NodeState,
  step: Step,
): string[] {
  const { sent, answers, claims, changes, draws, next, elapsedMs } = step;
  const lost = lostResponseOf(event, step);
  const { frames, protocol } = model;
  const receivers = new Map<string, string[]>();
  for (const { to, frame } of sent) {
    const names = messagesIn(model, [frame]);
    receivers.set(names, [...(receivers.get(names) ?? []), to]);
  }
  const responses = answers.map((frame, index) => {
    const shown = frames
      .envelopesOf(frame)
      .map(({ message }) => (protocol.user === undefined ? message.type : showMessage(message)));
    return `sends ${shown.join(', ')} to a client${index === lost ? `, which ${event.isSlow ? 'does not yet receive' : 'never receives'} it` : ''}`;
  });
  const fields = protocol.user?.changes(before.view, next.view, elapsedMs) ?? [];
  const entered =
    protocol.user === undefined
      ? []
      : changes.filter(({ before, after }) => before !== null && after !== null);
  return [
    ...(event.lateMs === undefined ? [] : [`runs ${event.lateMs} ms late`]),
    ...(before.phase === 'flush' && event.kind !== 'resume' && step.tasks.length > 0
      ? ['runs during that flush']
      : []),
    ...(draws.length === 0 ? [] : [`draws ${draws.map(({ value }) => value).join(', ')}`]),
    ...claims.map(({ subject, value }) => `${subject}: ${value}`),
    ...entered.map(({ actor, after }) => `${roleOf(actor)} enters ${showValue(after)}`),
    ...(step.hasCrashed ? [] : fields),
    ...Array.from(receivers, ([names, to]) => `sends ${names} to ${to.join(' and ')}`),
    ...responses,
    ...interruptionOf(event, step),
    ...(step.hasCrashed ? fields : []),
  ];
}

const PAUSES: Partial<Record<NodeState['phase'], string[]>> = {
  input: ['leaves that for its next turn'],
  turn: ['has another turn to run'],
  flush: ['is still flushing'],
};

function interruptionOf(
  { kind, crashesAt, staysDown }: WorldEvent,
  { hasCrashed, isActive, next }: Step,
): string[] {
  if (!isActive || kind === 'crash') return [];
  if (!hasCrashed) return PAUSES[next.phase] ?? [];
  let point = 'before its next flush';
  if (crashesAt && 'type' in crashesAt) point = 'before it sends anything else';
  else if (crashesAt?.kept) point = 'just after a write has reached its disk';
  return [`crashes ${point}${staysDown ? '' : ', and restarts'}`];
}

export function formatAction({ node, cause, senders, consequences, overtaken }: NodeAction): string {
  const trigger = senders.length === 0 ? cause : `${cause} from ${senders.join(' and ')}`;
  const race = overtaken.length === 0 ? '' : `, overtaking the delayed ${overtaken.join(' and ')}`;
  return [`${node} ${trigger}${race}`, ...consequences].join('; ');
}

/** Formats the distinct messages in these frames. */
export function messagesIn({ frames, protocol }: ClusterModel, numbers: readonly number[]): string {
  const show = protocol.user === undefined ? nameOf : showMessage;
  const envelopes = numbers.flatMap((frame) => frames.envelopesOf(frame));
  return [...new Set(envelopes.map(({ message }) => show(message)))].join(', ');
}

interface Ballot {
  readonly round: number;
  readonly leader: string;
}

/** Formats a message of a built-in protocol by its type, and its term or ballot. */
function nameOf(message: Message): string {
  const { type, term, ballot } = message as Message & {
    readonly term?: number;
    /** The ballot of the message, or of a pvalue that the message contains. */
    readonly ballot?: Ballot | { readonly ballot: Ballot };
  };
  if (term !== undefined) return `${type} (term ${term})`;
  if (ballot === undefined) return type;
  const { round, leader } = 'ballot' in ballot ? ballot.ballot : ballot;
  return `${type} (ballot ${round}.${leader})`;
}
