import { isDeepStrictEqual } from 'node:util';
import type { StreamedEvent } from '../../../durable/references/event-types.ts';
import type { ActorInvariant } from '../invariants/invariant.ts';
import { type Narration, TOKENS } from './stream-machines.ts';

export type Narrated = StreamedEvent<Narration>;

/** What the readers of one narrator have received, and the answers in its snapshot. */
export interface Streamed {
  readonly answers: readonly string[];
  readonly readers: readonly { readonly events: readonly Narrated[]; readonly hasEnded: boolean }[];
}

const streamsHaveNoGaps: ActorInvariant<Streamed> = {
  name: 'Streams neither skip nor repeat an offset',
  *violations({ readers }) {
    for (const { events, hasEnded } of readers) {
      if (!hasEnded) yield `a reader is still waiting after offset ${events.at(-1)?.offset}`;
      for (const [index, event] of events.entries()) {
        if (event.offset !== events[0]!.offset + index)
          yield `a reader has received offset ${event.offset} after ${events[index - 1]!.offset}`;
        if (!isDeepStrictEqual(event, readers[0]!.events[index]))
          yield `two readers have received different events at offset ${event.offset}`;
      }
    }
  },
};

const theLastRunIsTheAnswer: ActorInvariant<Streamed> = {
  name: 'The last run before a result is its whole output',
  *violations({ answers, readers }) {
    for (const { events } of readers) {
      const tokens = events.filter(({ event }) => event.type === 'token');
      for (const [run, ofRun] of Map.groupBy(tokens, ({ run }) => run)) {
        const { execution } = ofRun[0]!.event;
        if (!ofRun.every(({ event }, index) => isDeepStrictEqual(event, { type: 'token', execution, index })))
          yield `the run ${run} does not have the first tokens of one execution`;
      }
      const announced = events.flatMap(({ event }, index) => {
        if (event.type === 'token') return [];
        const whole = { type: 'token', execution: event.execution, index: TOKENS - 1 };
        return isDeepStrictEqual(events[index - 1]?.event, whole) ? event.execution : 'another run';
      });
      if (!isDeepStrictEqual(announced, answers))
        yield `a reader has kept the answers ${announced.join(', ')} instead of ${answers.join(', ')}`;
    }
  },
};

export const STREAM_INVARIANTS: readonly ActorInvariant<Streamed>[] = [
  streamsHaveNoGaps,
  theLastRunIsTheAnswer,
];
