import './race.css';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { RaceActor } from '../../../../traces/race-step.ts';
import { StateChart } from '../chart/state-chart.tsx';
import { statePathsOf } from '../chart/taken-transitions.ts';
import { activeIds, stateText } from '../console/states.ts';
import { ContextTree } from '../panels/context-tree.tsx';
import { introduction, moment, timeline } from '../state.ts';
import { Theme } from '../theme.tsx';
import { TimeBar } from '../timeline/time-bar.tsx';
import { type RaceStep, SequenceDiagram } from './sequence-diagram.tsx';

/** Shows a failed run of `testRaces`: its sequence diagram, and its actors after the selected step. */
export function RaceView() {
  const { title, subtitle, violation } = introduction.value!;
  const steps = timeline.records as RaceStep[];
  const step = steps[moment.value - 1];
  // A later entry of a map replaces an earlier one, and keeps its position.
  const actorsAfter = (count: number) =>
    new Map(steps.slice(0, count).flatMap(({ actors }) => actors.map((one) => [one.actor, one] as const)));
  const before = actorsAfter(moment.value - 1);
  return (
    <>
      <header>
        <h1 class="race-title">
          {title} <small>{subtitle}</small>
        </h1>
        <Theme />
      </header>
      <main class="race">
        <div class="violation">
          <pre>{violation?.message}</pre>
        </div>
        <SequenceDiagram steps={steps} />
        <div class="race-actors">
          {[...actorsAfter(moment.value).values()].map((now) => (
            <Actor key={now.actor} now={now} before={before.get(now.actor)} />
          ))}
        </div>
      </main>
      <footer>
        <p class="race-step" aria-live="polite">
          {step?.isPending && 'Still on its way at the end: '}
          {step?.text}
        </p>
        <TimeBar />
      </footer>
    </>
  );
}

function Actor({ now, before }: { readonly now: RaceActor; readonly before: RaceActor | undefined }) {
  const element = useRef<HTMLElement>(null);
  const isChanged = now !== before;
  useLayoutEffect(() => {
    if (isChanged) element.current!.scrollIntoView({ block: 'nearest' });
  }, [now, isChanged]);
  const chart = now.chart === undefined ? undefined : introduction.value!.charts[now.chart];
  const paths = chart && isChanged ? statePathsOf(chart) : undefined;
  const taken = now.taken.flatMap(([source, index]) => {
    const transition = paths?.get(source)?.at(-1)?.transitions[index];
    return transition === undefined ? [] : { source, transition };
  });
  const state = now.value === undefined ? '' : stateText(now.value);
  return (
    <section ref={element} aria-label={now.actor} aria-current={isChanged}>
      <h2>
        {now.actor} <span>{now.status === 'active' ? state : `${state} (${now.status})`}</span>
      </h2>
      {chart !== undefined && chart.states.length > 0 && (
        <StateChart chart={chart} active={activeIds(chart, now.value)} taken={taken} />
      )}
      {Object.keys(now.context ?? {}).length > 0 && (
        <ContextTree address={now.actor} context={now.context} before={before?.context} />
      )}
    </section>
  );
}
