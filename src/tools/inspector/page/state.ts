import { batch, computed, signal } from '@preact/signals';
import { formatId } from '../../../../machines/shared/transaction-id.ts';
import type { Answer, Introduction, ServerEvent } from '../messages.ts';
import { statePathsOf } from './chart/taken-transitions.ts';
import { listen } from './connection.ts';
import { loadFeatures } from './features.ts';
import { changeRoute, route } from './route.ts';
import { type ActorTrack, type MessageTrack, type StateChange, Timeline } from './timeline/timeline.ts';
import { stateInWords } from './words.ts';

/* The state of the page, derived from the history and the selected moment. */

/** A live system can produce records for days. Compacting them takes a moment, so it waits until there are many to drop. */
const LIVE_RECORDS = { kept: 100_000, max: 150_000 };

export const timeline = new Timeline();
/** Incremented whenever the history changes. */
export const version = signal(0);
export const introduction = signal<Introduction | undefined>(undefined);
export const isConnected = signal(true);
/** Until the whole history has arrived, the page would show an earlier moment as the present. */
export const isLoaded = signal(false);
/** The reason why the last order was rejected. */
export const problem = signal('');
/** The server's hint about the last order. */
export const hint = signal('');

/** The answer to a command that has left the run as it was, with the moment and the number of remarks when it came. */
export const aside = signal<
  (Answer & Readonly<{ line: string; moment: number; remarks: number }>) | undefined
>(undefined);

/** The current input of the prompt. */
export const promptLine = signal('');

export const systemClock = signal({ nowMs: 0, speed: 0 });
/** The selected moment in the history, or undefined for the present. */
export const past = signal<number | undefined>(undefined);
/** The playback speed, in system milliseconds per real millisecond. */
export const speed = signal(0.02);
/** Whether the recorded history is being played back. */
export const isReplaying = signal(false);

/** The address of the selected actor, if the user selected an actor rather than a node. */
export const chosenActor = signal<string | undefined>(undefined);
/** The name of the Cluster view in the URL. The name of a role is in lower case by convention. */
export const CLUSTER = 'Cluster';
/** The role that was chosen last, which the Actor panel keeps beside the Cluster view. */
const lastRole = signal<string | undefined>(undefined);
const chosenRole = computed(() => {
  const { charts = {}, violation } = introduction.value ?? {};
  return [route.value.chart, lastRole.value, violation?.role].find(
    (name) => name !== undefined && Object.hasOwn(charts, name),
  );
});

export const moment = computed(() => {
  version.value;
  return past.value ?? timeline.end;
});
export const nowMs = computed(() =>
  past.value === undefined ? systemClock.value.nowMs : timeline.timeOf(past.value),
);
export const isPlaying = computed(
  () => isReplaying.value || (past.value === undefined && systemClock.value.speed > 0 && isConnected.value),
);
export const nodes = computed(() => {
  version.value;
  return timeline.nodesAt(moment.value);
});
/** The role whose chart is shown. */
export const role = computed(() => {
  const { charts = {}, view } = introduction.value ?? {};
  const names = Object.keys(charts);
  const isMain = (name: string) => charts[name]!.isHosted === true;
  return (
    chosenRole.value ??
    names.find(isMain) ??
    [view?.openingRole ?? '', ...(view?.roles ?? [])].find((name) => name in charts) ??
    names[0] ??
    ''
  );
});
export const chart = computed(() => introduction.value?.charts[role.value]);
/** Whether the Cluster view is shown instead of the chart. */
export const isClusterShown = computed(() => {
  if (route.value.chart === CLUSTER) return true;
  return (
    chosenRole.value === undefined && introduction.value?.view.sampled !== undefined && !chart.value?.isHosted
  );
});
export const places = computed(() => (chart.value === undefined ? new Map() : statePathsOf(chart.value)));
/** The actors of the displayed role, with their states at the selected moment. */
export const actors = computed(() => {
  version.value;
  const latest = timeline.latestOf(role.value, moment.value);
  return chart.value?.isHosted ? latest.filter(({ isFinished }) => !isFinished) : latest;
});
/** The chosen node, unless it belongs to a discarded future. */
export const focusedNode = computed(() => {
  const chosen = route.value.node ?? introduction.value?.violation?.node;
  return (nodes.value.find(({ node }) => node === chosen) ?? nodes.value[0])?.node;
});

export function chooseActor({ address, node }: ActorTrack): void {
  chosenActor.value = address;
  changeRoute({ node });
}

export function chooseNode(node: string): void {
  chosenActor.value = undefined;
  changeRoute({ node });
}

/** @param name A role, or {@link CLUSTER}. */
export function chooseChart(name: string): void {
  lastRole.value = chosenRole.value;
  changeRoute({ chart: name });
}

/** Returns the key of an actor as the shell prints it. */
export function keyText({ role, key }: Pick<ActorTrack, 'role' | 'key'>): string {
  return introduction.value?.view.transactionRoles?.includes(role) ? formatId(Number(key)) : key;
}

/** Returns the type by which a frame is known, or undefined if it has only routine messages. */
export function mainTypeOf({ types }: Pick<MessageTrack, 'types'>): string | undefined {
  const { routine, piggybacked } = introduction.value!.view;
  const notable = types.filter((type) => !routine.includes(type));
  return notable.find((type) => type !== piggybacked) ?? notable[0];
}

export function actorName(track: Pick<ActorTrack, 'role' | 'key'>): string {
  const isCommander = track.role === 'commander' && introduction.value?.view.sampled !== undefined;
  return isCommander
    ? `commander, slot ${track.key.split('.')[2]}`
    : `${track.role} ${keyText(track)}`.trim();
}

/** Describes the state of an actor beside its node. */
export function nodeStateInWords(track: ActorTrack, change: StateChange): string {
  return withInitialWord(stateInWords(introduction.value!.charts[track.role]!, change.after), track, change);
}

/** Renames the state in which an actor has been since its start. See `initialWord`. */
export function withInitialWord(words: string, { role, changes }: ActorTrack, { at }: StateChange): string {
  const { charts, view } = introduction.value!;
  const initial = view.initialWord;
  if (initial === undefined || !words.startsWith(initial.state)) return words;
  const hasLeft = ({ after }: StateChange) =>
    after !== null && !stateInWords(charts[role]!, after).startsWith(initial.state);
  const last = changes.findLast((change) => change.at <= at && (change.before === null || hasLeft(change)));
  return last !== undefined && hasLeft(last) ? words : words.replaceAll(initial.state, initial.word);
}

/** Returns the actor whose state represents the node. */
export function mainActor(node: string): ActorTrack | undefined {
  for (const name of introduction.value?.view.roles ?? []) {
    const track = timeline.actors.get(`${node}/${name}`);
    if (track !== undefined) return track;
  }
  return undefined;
}

/** Subscribes to the history, which makes a live system trace. Returns a function that unsubscribes. */
export function begin(): () => void {
  return listen(onServerEvent, (connected) => {
    // The application may have restarted with other options. The stream itself reports a lost connection.
    if (connected) loadFeatures().catch(() => {});
    isConnected.value = connected;
  });
}

/** Opens a recorded run at its violation, or at the start if it has none. */
function openRecorded(): void {
  const { world, violation } = introduction.value ?? {};
  if (world !== 'recorded' || past.value !== undefined) return;
  const atMs = violation === undefined ? (timeline.records[0]?.atMs ?? 0) : violation.occurredMs;
  past.value = atMs === undefined ? timeline.end : timeline.momentAt(atMs);
}

function onServerEvent(event: ServerEvent): void {
  batch(() => {
    switch (event.event) {
      case 'introduction':
        introduction.value = event.introduction;
        isLoaded.value = false;
        document.title = `${event.introduction.title} · Synod`;
        return;
      case 'charts':
        introduction.value = {
          ...introduction.value!,
          charts: { ...event.charts, ...introduction.value!.charts },
        };
        return;
      case 'records':
        // Another tab has discarded the selected moment.
        if (event.summary === undefined && past.value !== undefined && past.value > event.from)
          past.value = undefined;
        timeline.take(
          event.from,
          event.records,
          event.summary,
          introduction.value?.world === 'simulated' ? event.steps : [],
        );
        timeline.cuts = event.cuts;
        if (event.isLast) isLoaded.value = true;
        if (introduction.value?.world === 'threads' && timeline.records.length > LIVE_RECORDS.max)
          timeline.compact(LIVE_RECORDS.kept);
        if (past.value !== undefined && (past.value > timeline.end || past.value < timeline.first))
          past.value = undefined;
        version.value += 1;
        return;
      case 'clock':
        systemClock.value = event.clock;
        openRecorded();
    }
  });
}
