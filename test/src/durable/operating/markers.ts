// Plants markers in every place of a system where user data can go, and finds them in records and in query results.
import { inspect } from 'node:util';
import type { ActorSystem } from 'synod';
import type { AnyStateMachine } from 'xstate';
import type { JournalView } from '../../../../actors/storage/journal.ts';
import { TABLES } from '../../../../src/durable/data/records.ts';
import { moduleBeside } from '../../../files.ts';
import { PATIENT } from '../../../timeouts.ts';
import { markerOf } from './marker-machines.ts';
import { all } from './systems.ts';

export type MarkedSystem = Pick<
  ActorSystem<Record<string, AnyStateMachine>>,
  'start' | 'get' | 'list' | 'count' | 'deadLetters'
>;
type Actor = ReturnType<MarkedSystem['get']>;

export const MARKER_MACHINES = moduleBeside('./marker-machines', import.meta.url);

/** The options with which a system stores as much as it can. */
export const MARKER_OPTIONS = {
  history: { eventsMax: 50, payloads: true },
  emitted: { eventsMax: 100 },
  onActorFailed() {},
  onDeadLetter() {},
  onWarning() {},
} as const;

interface Site {
  readonly system: MarkedSystem;
  readonly secret: string;
  /** The actor that most plantings share. */
  readonly main: Actor;
  /** Returns an event with the marker of a place. */
  event(place: string, type?: string): { type: string; text: string };
  start(name: (typeof NAMES)[number]): Promise<Actor>;
}

const UNREACHED = ['unreached-1', 'unreached-2', 'unreached-3'] as const;
const NAMES = ['main', 'paused', 'failed', 'done', 'deleted', 'absent', ...UNREACHED] as const;
const UNRECEIVED_EVENTS_MAX = 1000;
const idOf = (secret: string, name: string): string => markerOf(secret, `id-${name}`);
const ignore = (): void => {};
const ask = (actor: Actor, type: string) => actor.ask({ type }, PATIENT);
const keyed = (secret: string, name: string) => ({ ...PATIENT, idempotencyKey: `${secret} ${name}` });

/** The steps of the workload, each with the places in which it leaves a marker. They work in any order. */
const PLANTINGS = {
  event: [['event'], ({ main, event }) => main.ask(event('event'), PATIENT)],
  context: [['context'], ({ main }) => ask(main, 'remember')],
  wideContext: [['wideContext'], ({ main }) => ask(main, 'widen')],
  patches: [['largeContext', 'patch'], ({ main }) => ask(main, 'grow').then(() => ask(main, 'patch'))],
  delay: [['delayedEvent'], ({ main }) => ask(main, 'delay')],
  selfSent: [['selfSentEvent'], ({ main }) => ask(main, 'sendToSelf')],
  emitted: [['emittedEvent'], ({ main }) => ask(main, 'emit')],
  promiseInput: [['promiseInput'], ({ main }) => ask(main, 'hang')],
  promiseResult: [
    ['promiseResult'],
    async ({ main }) => {
      await ask(main, 'compute');
      await main.waitFor((snapshot) => snapshot.matches({ open: { computing: 'done' } }), PATIENT);
    },
  ],
  keys: [
    ['keyedEvent', 'keyedReply', 'errorReply'],
    async ({ main, secret, event }) => {
      await main.send(event('keyedEvent'), keyed(secret, 'send'));
      await main.request({ type: 'reply', place: 'keyedReply' }, keyed(secret, 'request'));
      await main.request({ type: 'refuse' }, keyed(secret, 'refusal')).catch(ignore);
    },
  ],
  unanswered: [
    ['unansweredRequest'],
    async ({ main, secret, event }) => {
      const request = event('unansweredRequest', 'defer');
      void main.request(request, keyed(secret, 'unanswered')).catch(ignore);
      await main.getSnapshot(PATIENT);
    },
  ],
  paused: [
    ['mailbox'],
    async ({ start, event }) => {
      const actor = await start('paused');
      await actor.pause(PATIENT);
      await actor.send(event('mailbox'), PATIENT);
    },
  ],
  failed: [
    ['thrownError', 'threwLetter', 'failedLetter'],
    async ({ start, secret, event }) => {
      const actor = await start('failed');
      await actor.pause(PATIENT);
      const thrown = actor.request(event('threwLetter', 'throw'), keyed(secret, 'throw')).catch(ignore);
      await actor.send(event('failedLetter'), PATIENT);
      await Promise.all([actor.resume(PATIENT).catch(ignore), thrown]);
    },
  ],
  done: [
    ['output', 'endedLetter'],
    async ({ start, event }) => {
      const actor = await start('done');
      await ask(actor, 'end');
      await actor.send(event('endedLetter'), PATIENT).catch(ignore);
    },
  ],
  deleted: [
    ['stoppedLetter', 'replyOfDeleted'],
    async ({ start, secret, event }) => {
      const actor = await start('deleted');
      await actor.request({ type: 'reply', place: 'replyOfDeleted' }, keyed(secret, 'deleted'));
      await actor.pause(PATIENT);
      await actor.send(event('stoppedLetter'), PATIENT);
      await actor.delete(PATIENT);
    },
  ],
  absent: [
    ['noActorLetter'],
    ({ system, secret, event }) =>
      system.get('holder', idOf(secret, 'absent')).send(event('noActorLetter'), PATIENT).catch(ignore),
  ],
  // This dead letter keeps only the type of its event. It arises on the sender's shard, which may not be the receiver's.
  rejected: [
    UNREACHED.map((name) => `id-${name}`),
    async ({ secret, main }) => {
      for (const name of UNREACHED) await main.ask({ type: 'misaddress', to: idOf(secret, name) }, PATIENT);
    },
  ],
  steps: [
    ['stepResult', 'stepError', 'stepName', 'unreceivedEvent'],
    async ({ system, secret, event }) => {
      const actor = await system.start('procedure', { id: idOf(secret, 'main'), input: secret, ...PATIENT });
      await actor.waitFor(({ value }) => value === markerOf(secret, 'stepName'), PATIENT);
      await actor.ask(event('unreceivedEvent'), PATIENT);
    },
  ],
  full: [
    ['fullLetter'],
    async ({ system, secret, event }) => {
      const actor = await system.start('procedure', { id: idOf(secret, 'full'), input: secret, ...PATIENT });
      const fill = () => actor.send({ type: 'note' }, PATIENT);
      await Promise.all(Array.from({ length: UNRECEIVED_EVENTS_MAX }, fill));
      await actor.ask(event('fullLetter'), PATIENT);
    },
  ],
} satisfies Record<string, readonly [readonly string[], (site: Site) => Promise<unknown>]>;

export type Planting = keyof typeof PLANTINGS;
export const ALL_PLANTINGS = Object.keys(PLANTINGS) as Planting[];

/**
 * Plants markers in a system that has `MARKER_MACHINES` and `MARKER_OPTIONS`. Every marker contains `secret`. The last
 * call is a request whose reply stays stored if the process dies immediately. Its place is `unacknowledgedReply`.
 * @param afterEach Called after each planting, for example to crash the system.
 */
export async function plantMarkers(
  system: MarkedSystem,
  secret: string,
  plantings: readonly Planting[] = ALL_PLANTINGS,
  afterEach: (planting: Planting) => unknown = ignore,
): Promise<void> {
  const input = { secret, text: markerOf(secret, 'input') };
  const start = (name: string) => system.start('holder', { id: idOf(secret, name), input, ...PATIENT });
  const site: Site = {
    system,
    secret,
    start,
    main: await start('main'),
    event: (place, type = 'note') => ({ type, text: markerOf(secret, place) }),
  };
  for (const planting of plantings) {
    await PLANTINGS[planting][1](site);
    await afterEach(planting);
  }
  await site.main.request({ type: 'reply', place: 'unacknowledgedReply' }, PATIENT);
}

/** Returns the places whose markers stay stored after {@link plantMarkers}. An attribute is stored as a hash. */
export function placesOf(plantings: readonly Planting[] = ALL_PLANTINGS): string[] {
  return ['id-main', 'input', ...plantings.flatMap((planting) => PLANTINGS[planting][0])];
}

/** Returns all actors that {@link plantMarkers} may have given a marker. */
export function markedActors(system: MarkedSystem, secret: string): Actor[] {
  const holders = NAMES.map((name) => system.get('holder', idOf(secret, name)));
  return [...holders, ...['main', 'full'].map((name) => system.get('procedure', idOf(secret, name)))];
}

/** Returns whether some bytes hold an ASCII text, as UTF-8, Latin-1 or UTF-16. */
export function holds(bytes: Buffer, text: string): boolean {
  // Without its last byte, the little-endian form also matches big-endian text.
  return bytes.includes(text) || bytes.includes(Buffer.from(text, 'utf16le').subarray(0, -1));
}

/** Returns the places whose markers are in none of the records. */
export function missingPlaces(
  records: readonly Buffer[],
  secret: string,
  places: readonly string[],
): string[] {
  return places.filter((place) => !records.some((record) => holds(record, `${secret}:${place}:`)));
}

/** Returns the start of each record that holds a secret. */
export function recordsWith(records: readonly Buffer[], secret: string): string[] {
  return records.filter((record) => holds(record, secret)).map((record) => record.toString('latin1', 0, 200));
}

/** Returns each record of a shard as its key, followed by its value. */
export function recordsIn(journal: JournalView): Buffer[] {
  return Object.values(TABLES).flatMap((table) =>
    [[[table], journal.get([table]) ?? new Uint8Array()] as const, ...journal.range([table])].map(
      ([key, value]) => Buffer.concat([Buffer.from(key.join('/')), value]),
    ),
  );
}

/** Returns the number of actors that a search finds by the marker in their attribute. */
export async function countByAttribute(system: MarkedSystem, secret: string): Promise<number> {
  const filter = { machine: 'holder', attributes: { owner: markerOf(secret, 'attribute') } };
  return (await system.count(filter as never, PATIENT)).total;
}

/** Returns the results of all queries that could reveal a marker, as text. */
export async function queryResults(system: MarkedSystem, secret: string): Promise<string> {
  const reads = markedActors(system, secret).flatMap((actor) => [
    actor.describe(PATIENT),
    actor.getSnapshot(PATIENT).then(({ context }) => context),
    all(actor.history(PATIENT)),
  ]);
  const results = await Promise.all([
    all(system.list({}, PATIENT)),
    system.count({}, PATIENT),
    all(system.deadLetters({}, PATIENT)),
    // The message of an error repeats the id that the caller has passed.
    ...reads.map((read) => read.catch(({ code }) => code)),
  ]);
  return inspect(results, { depth: null, maxArrayLength: null, maxStringLength: null });
}
