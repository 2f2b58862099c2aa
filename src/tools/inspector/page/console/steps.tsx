import type { JsonStep } from '../../api/operator.ts';
import { stepText } from '../../api/step-text.ts';
import { Awaited, Paged, Time } from './parts.tsx';
import { ValueTree } from './value-tree.tsx';

/** Lists the steps of a durable function, which has no chart. The newest comes first. */
export function Steps({ steps }: { readonly steps: readonly JsonStep[] }) {
  return (
    <section class="steps" aria-label="Steps">
      <Paged items={[...steps].reverse()}>{(step) => <Step key={stepText(step).name} {...step} />}</Paged>
    </section>
  );
}

function Step(step: JsonStep) {
  const { name, status, problem } = stepText(step);
  const { startedAt, endedAt, dueAt, waitsFor, output } = step;
  return (
    <div class="item">
      <b>{name}</b> {status}
      <p>
        started <Time at={startedAt} isExact />
        {(endedAt ?? dueAt) !== undefined && (
          <>
            , {endedAt === undefined ? 'due' : 'ended'} <Time at={endedAt ?? dueAt} isExact />
          </>
        )}
      </p>
      {waitsFor && (
        <p>
          <Awaited actor={waitsFor} />
        </p>
      )}
      {problem && <p class="failing">{problem}</p>}
      {output === undefined ? null : <ValueTree json={output} />}
    </div>
  );
}
