import { features } from '../features.ts';
import { order } from '../orders.ts';
import { introduction, moment, timeline, version } from '../state.ts';
import { goTo } from '../timeline/clock.ts';

/** Shows the comment of a script that belongs to the selected moment, and moves through the script. */
export function Narration() {
  version.value;
  if (!introduction.value!.isScript) return null;
  const earlier = timeline.remarks
    .filter((remark) => remark.event === 'narration')
    .filter(({ at }) => at < moment.value);
  const { phase = 'playing', paragraphs = [] } = earlier.at(-1) ?? {};
  const previous = earlier.findLast(
    (remark) =>
      ['waiting', 'finished'].includes(remark.phase) && timeline.betweenSteps(remark.at + 1) < moment.value,
  );
  const hasEnded = phase === 'finished' || phase === 'interrupted';
  return (
    <div class="narration">
      <div class="actions">
        <button type="button" onClick={() => goTo((previous?.at ?? timeline.first) + 1)}>
          Back
        </button>
        <button
          type="button"
          title="Start over"
          aria-label="Start over"
          onClick={() => void order({ do: 'rewind', to: timeline.first })}
        >
          ↺
        </button>
        <button type="button" disabled={hasEnded} onClick={() => void order({ do: 'command' })}>
          One command
        </button>
        <button
          type="button"
          class="next"
          disabled={hasEnded}
          title="Run the commands up to the next comment"
          onClick={() => void order({ do: 'comment' })}
        >
          {phase === 'finished' ? 'The end' : 'Next'}
        </button>
      </div>
      <div role="status" aria-label="Narration">
        {paragraphs.map((paragraph) => (
          <p key={paragraph}>{paragraph}</p>
        ))}
      </div>
    </div>
  );
}

/** Lists the lessons. Each has a simulation of its own, so the inspected system is not affected. */
export function Lessons() {
  const { lessons = [], homeUrl } = features.value;
  if (lessons.length === 0) return null;
  return (
    <>
      {homeUrl === undefined ? null : (
        <a class="plain-button" href={homeUrl}>
          Leave the lesson
        </a>
      )}
      <button type="button" class="plain-button" popovertarget="lessons">
        Lessons
      </button>
      <nav id="lessons" popover="auto" aria-label="Lessons">
        {lessons.map(({ title, url }) => (
          <a key={url} href={url}>
            {title}
          </a>
        ))}
      </nav>
    </>
  );
}
