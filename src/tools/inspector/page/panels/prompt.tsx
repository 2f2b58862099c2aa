import { useState } from 'preact/hooks';
import type { HistoryRecord } from '../../messages.ts';
import { introduction, isPlaying, moment, order, promptLine, timeline, version } from '../state.ts';
import { alignmentOf } from '../words.ts';

/** A prompt for the commands of the `synod start` shell, with the outcome of the last command. */
export function Prompt() {
  const { prompt } = introduction.value!;
  const [commandHistory, setCommandHistory] = useState<readonly string[]>([]);
  version.value;
  const [name = ''] = promptLine.value.trimStart().split(' ');
  const known = prompt.find((command) => command.name === name);
  const send = (event: Event) => {
    event.preventDefault();
    if (promptLine.value.trim() === '') return;
    setCommandHistory([...commandHistory.slice(-50), promptLine.value]);
    void order({ do: 'prompt', line: promptLine.value });
    promptLine.value = '';
  };
  const recall = (event: KeyboardEvent) => {
    if (event.key !== 'ArrowUp' || commandHistory.length === 0) return;
    event.preventDefault();
    promptLine.value =
      commandHistory[
        (commandHistory.lastIndexOf(promptLine.value) + commandHistory.length - 1) % commandHistory.length
      ] ?? '';
  };
  return (
    <form class="prompt" onSubmit={send}>
      <Outcome />
      <input
        list="commands"
        aria-label="Command"
        placeholder={`${prompt
          .slice(0, 4)
          .map((command) => command.name)
          .join(', ')}…`}
        autocomplete="off"
        spellcheck={false}
        value={promptLine.value}
        onInput={(event) => {
          promptLine.value = event.currentTarget.value;
        }}
        onKeyDown={recall}
      />
      <datalist id="commands">
        {prompt.map((command) => (
          <option key={command.name} value={`${command.name} `}>
            {command.synopsis} {command.meaning}
          </option>
        ))}
      </datalist>
      {known === undefined ? null : (
        <small>
          <b>{known.name}</b> {known.synopsis}: {known.meaning}
        </small>
      )}
    </form>
  );
}

/** The last command before the moment, and its outcome. */
function Outcome() {
  const seen: readonly HistoryRecord[] = timeline.remarks.filter(({ at }) => at < moment.value);
  const lastOrder = seen.findLast((record): record is OrderRecord<'order'> => record.event === 'order');
  if (lastOrder === undefined) return null;
  const outcome = seen.findLast(
    (record): record is OrderRecord<'outcome'> =>
      record.event === 'outcome' && record.order === lastOrder.order,
  );
  const pending = isPlaying.value ? 'pending' : 'pending: waiting for time to advance';
  return (
    <output class={outcome?.failed ? 'failed' : ''}>
      <b>{lastOrder.text}</b>
      <pre class={alignmentOf(outcome?.text ?? '')}>
        {outcome === undefined ? pending : outcome.text || 'done'}
      </pre>
    </output>
  );
}

type OrderRecord<Event extends 'order' | 'outcome'> = Extract<HistoryRecord, { readonly event: Event }>;
