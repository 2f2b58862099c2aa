import type { ChartState } from '../../../../../actors/core/inspection/chart.ts';
import { countUpTo } from '../../../../../actors/support/binary-search.ts';
import { activeStates } from '../chart/taken-transitions.ts';
import { toneOf } from '../colours.ts';
import { introduction, keyText, timeline, withInitialWord } from '../state.ts';
import type { Lane } from './lanes.ts';
import type { StripWindow } from './strip-window.ts';
import type { ActorTrack, StateChange } from './timeline.ts';
import { isBlocked, type Phase, phaseOf } from './transactions.ts';

/** Under load, a lane shows only this many of the latest transactions in the window. */
const TRANSACTIONS_MAX = 300;

/** An interval that a lane spends in one state. */
export interface Part extends Phase {
  readonly fromMs: number;
  toMs: number;
}

/** A change, and the state to which it leads. Undefined if the lane is empty afterwards. */
type Step = readonly [change: StateChange, phase: Phase | undefined];

export function partsOf({ id, tracks }: Lane, window: StripWindow): Part[] {
  const { transactionRoles = [] } = introduction.value!.view;
  if (tracks.some(({ role }) => transactionRoles.includes(role)))
    return join(transactionSteps(tracks, window), id, window);
  return tracks.flatMap((track) => join(stateSteps(track, window), track.node, window));
}

/** A transaction's last phase lasts until the next change of any transaction, so that there is room for its name. */
function transactionSteps(tracks: readonly ActorTrack[], { toMs }: StripWindow): Step[] {
  const begun = tracks.filter(({ changes }) => changes[0]!.atMs <= toMs).slice(-TRANSACTIONS_MAX);
  const steps = begun.flatMap((track) =>
    track.changes.flatMap((change): Step[] => {
      const phase = phaseOf(change);
      return phase
        ? [
            [
              change,
              {
                ...phase,
                name: `${keyText(track)} ${phase.name}${isBlocked(change.after) ? ', blocked' : ''}`,
              },
            ],
          ]
        : [];
    }),
  );
  return steps.sort(([one], [other]) => one.at - other.at);
}

function stateSteps(track: ActorTrack, { fromMs, toMs }: StripWindow): Step[] {
  const { role, changes } = track;
  const chart = introduction.value!.charts[role];
  if (chart === undefined) return [];
  let around: ChartState = chart;
  while (around.states.length === 1 && around.states[0]!.type === 'compound') around = around.states[0]!;
  const first = Math.max(0, countUpTo(changes, ({ atMs }) => atMs < fromMs) - 1);
  return changes
    .slice(
      first,
      countUpTo(changes, ({ atMs }) => atMs <= toMs),
    )
    .map((change) => {
      const active = change.after === null ? [] : activeStates(chart, change.after);
      // A machine may have no states.
      const state =
        around.states.length === 0 ? active[0] : active.find((one) => around.states.includes(one));
      if (state === undefined) return [change, undefined];
      const name = withInitialWord(state.key, track, change);
      return [change, { name, tone: toneOf(state, around.states, chart.isHosted) }];
    });
}

/** Each part ends with the next step, or with its node. */
function join(steps: readonly Step[], node: string, { endMs }: StripWindow): Part[] {
  const ends = (timeline.nodes.get(node) ?? []).filter(({ isUp }) => isUp !== true);
  const parts: Part[] = [];
  for (const [{ at, atMs }, phase] of steps) {
    const last = parts.at(-1);
    if (last !== undefined && last.toMs > atMs) {
      if (last.name === phase?.name) continue;
      last.toMs = atMs;
    }
    if (phase !== undefined)
      parts.push({ ...phase, fromMs: atMs, toMs: ends.find((end) => end.at > at)?.atMs ?? endMs });
  }
  return parts;
}
