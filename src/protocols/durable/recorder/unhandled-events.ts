import { isDeepStrictEqual } from 'node:util';
import { pause, type Random } from '../../../../actors/core/world.ts';
import { POLL_MS } from '../../../tools/simulation/experiment-defaults.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { subscribersSeeEverySnapshot } from '../invariants/subscribers-see-every-snapshot.ts';
import { History } from './history.ts';
import { replayUnderXState } from './oracle.ts';
import { type ActorClient, Sender } from './sender.ts';

const ACTOR = 'indifferent';
const EVENTS = 4;
const CATCH_UP_MS = 1000;

/**
 * Checks that a subscriber to a healthy system receives the same updates as in XState when some events cause
 * no transition. The workload sends no such events: they leave no log entry, so their snapshots would look
 * like duplicates in a history.
 *
 * @throws Violation if the updates differ.
 */
export async function checkUnhandledEvents(
  client: ActorClient,
  { clock, limits }: History,
  run: string,
  random: Random,
): Promise<void> {
  const history = new History(clock, limits);
  const sender = new Sender(ACTOR, client, history, run);
  const { id: incarnation } = await sender.start(ACTOR);
  const { updates } = sender.subscribe(ACTOR);
  for (let count = 0; count < EVENTS; count++)
    await sender.deliver(ACTOR, 'ask', (id) => ({ type: random.next() < 0.5 ? 'ignore' : 'note', id }));
  const events = new Map(
    history.calls.flatMap(({ id, event }) => (event === undefined ? [] : [[id, event]])),
  );
  const expected = replayUnderXState({ run, incarnation }, [...events.keys()], (id) => events.get(id)!);
  const deadlineMs = clock.now() + CATCH_UP_MS;
  while (updates.length < expected.length && clock.now() < deadlineMs) await pause(clock, POLL_MS);
  const received = updates.map((update) => (update.kind === 'next' ? update.snapshot : update.kind));
  sender.close();
  await sender.stop(ACTOR);
  if (isDeepStrictEqual(received, expected)) return;
  const types = [...events.values()].map(({ type }) => type).join(', ');
  throw new Violation(
    subscribersSeeEverySnapshot.name,
    `the events ${types} caused ${received.length} updates, which differ from XState's ${expected.length} updates`,
  );
}
