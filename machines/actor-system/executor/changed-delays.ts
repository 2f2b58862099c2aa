import type { AnyActorRef, AnyStateNode } from 'xstate';
import { activeStatesOf } from './changed-machine.ts';
import type { SavedTimer } from './saved-machine.ts';

/** XState names the event of a delay `xstate.after.LENGTH.STATE`, so a timer no longer matches when either has changed. */
const PREFIX = 'xstate.after.';

type Delay = AnyStateNode['after'][number];

/**
 * Transfers each timer whose delay no longer exists to the one that replaces it. Due times stay the same. A wrong guess would cause
 * a transition too early, so in case of doubt the timer is unchanged, and `onLost` is called.
 */
export function withCurrentDelays(
  timers: readonly SavedTimer[],
  isNewVersion: boolean,
  find: (path: readonly string[]) => AnyActorRef | undefined,
  onLost: (type: string) => void,
): SavedTimer[] {
  const result = [...timers];
  for (const [index, timer] of timers.entries()) {
    const source = timer.id.startsWith(PREFIX) ? find(timer.source) : undefined;
    if (source === undefined) continue;
    // XState leaves some timers running after their states have been exited.
    if (!isNewVersion && hasDelay(source.getSnapshot().machine.root, timer.id)) continue;
    const states = activeStatesOf(source);
    const delays = states.flatMap(({ after }) => after);
    if (delays.some(({ eventType }) => eventType === timer.id)) continue;
    const running = result.filter((other) => find(other.source) === source).map(({ id }) => id);
    const unstarted = delays.filter(({ eventType }) => !running.includes(eventType));
    const state = states.find(({ id }) => timer.id.endsWith(`.${id}`));
    const candidates =
      state === undefined ? ofRenamedState(timer.id, unstarted) : ofChangedLength(timer.id, state, unstarted);
    const [type, ...others] = new Set(candidates.map(({ eventType }) => eventType));
    if (type !== undefined && others.length === 0) result[index] = { ...timer, id: type, event: { type } };
    else if (unstarted.length > 0) onLost(timer.id);
  }
  return result;
}

/** The delays of the same length whose states have the most similar ids. */
function ofRenamedState(type: string, unstarted: readonly Delay[]): Delay[] {
  const parts = type.split('.');
  const similarity = ({ eventType }: Delay) => {
    const others = String(eventType).split('.');
    return others.filter((part) => parts.includes(part)).length - Math.abs(others.length - parts.length);
  };
  const ofSameLength = unstarted.filter(({ delay }) => type.startsWith(`${PREFIX}${delay}.`));
  const highest = Math.max(...ofSameLength.map(similarity));
  return ofSameLength.filter((delay) => similarity(delay) === highest);
}

/** The delays of a state that cannot have ended yet: they are longer than the running one, or would have left the state. */
function ofChangedLength(type: string, state: AnyStateNode, unstarted: readonly Delay[]): Delay[] {
  const previousMs = Number(type.slice(PREFIX.length, -state.id.length - 1));
  const leaves = ({ guard, target = [] }: Delay) =>
    guard === undefined && target.some((other) => !isWithin(other, state));
  return unstarted.filter((one) => one.source === state && (Number(one.delay) > previousMs || leaves(one)));
}

function hasDelay({ after, states }: AnyStateNode, type: string): boolean {
  return (
    after.some(({ eventType }) => eventType === type) ||
    Object.values<AnyStateNode>(states).some((state) => hasDelay(state, type))
  );
}

function isWithin(state: AnyStateNode | undefined, ancestor: AnyStateNode): boolean {
  return state !== undefined && (state === ancestor || isWithin(state.parent, ancestor));
}
