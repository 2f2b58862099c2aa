import { useState } from 'preact/hooks';
import type { Answer, HistoryRecord } from '../../messages.ts';
import { order } from '../orders.ts';
import {
  aside,
  introduction,
  isConnected,
  isPlaying,
  moment,
  past,
  promptLine,
  timeline,
  version,
} from '../state.ts';
import { alignmentOf } from '../words.ts';

/** A prompt for the commands of the `synod start` shell, with the outcome of the last command. */
export function Prompt() {
  const { prompt, isScript } = introduction.value!;
  const [commandHistory, setCommandHistory] = useState<readonly string[]>([]);
  /** How far the arrow keys have gone back in that history. */
  const [back, setBack] = useState(0);
  const [name = ''] = promptLine.value.trimStart().split(' ');
  const known = prompt.find((command) => command.name === name);
  const namesClient =
    isScript && /^(?:K|TEXT)\b/.test(known?.synopsis ?? '') && /^\S+ +\d+ /.test(promptLine.value);
  const send = (event: Event) => {
    event.preventDefault();
    if (promptLine.value.trim() === '') return;
    setCommandHistory([...commandHistory.slice(-50), promptLine.value]);
    void order({ do: 'prompt', line: promptLine.value, tab: tabId() });
    setBack(0);
    promptLine.value = '';
  };
  const recall = (event: KeyboardEvent) => {
    const by = { ArrowUp: 1, ArrowDown: -1 }[event.key];
    if (by === undefined || back + by < 0 || back + by > commandHistory.length) return;
    event.preventDefault();
    setBack(back + by);
    promptLine.value = commandHistory[commandHistory.length - back - by] ?? '';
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
        disabled={!isConnected.value}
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
          {namesClient ? '. Unlike the script, you name no client' : ''}
        </small>
      )}
    </form>
  );
}

/** Identifies this tab across reloads. */
function tabId(): string {
  sessionStorage.synodTab ??= Math.random().toString(36).slice(2);
  return sessionStorage.synodTab;
}

/** The last command before the moment, and its outcome. */
function Outcome() {
  version.value;
  const shown = aside.value;
  // While the system runs, an answer stays until the next command.
  if (shown?.remarks === timeline.remarks.length && (shown.moment === moment.value || isPlaying.value))
    return <Output line={shown.line} text={shown.text || 'done'} failed={shown.failed} />;
  const seen: readonly HistoryRecord[] = timeline.remarks.filter(({ at }) => at < moment.value);
  const lastOrder = seen.findLast((record): record is OrderRecord<'order'> => record.event === 'order');
  if (lastOrder === undefined) return null;
  const outcome = seen.findLast(
    (record): record is OrderRecord<'outcome'> =>
      record.event === 'outcome' && record.order === lastOrder.order,
  );
  const text = outcome === undefined ? pendingText() : outcome.text || 'done';
  // A script's commands name their clients, so they must not look like something to type.
  const line = lastOrder.order < 0 ? `The script: ${lastOrder.text}` : lastOrder.text;
  return <Output line={line} text={text} failed={outcome?.failed === true} />;
}

function pendingText(): string {
  if (!isConnected.value) return 'unknown, because the inspector has stopped';
  return isPlaying.value || past.value !== undefined ? 'pending' : 'pending: press ▶ to let time pass';
}

function Output({ line, text, failed }: Answer & { readonly line: string }) {
  return (
    <output class={failed ? 'failed' : ''}>
      <b>{line}</b>
      <pre class={alignmentOf(text)}>{text}</pre>
    </output>
  );
}

type OrderRecord<Event extends 'order' | 'outcome'> = Extract<HistoryRecord, { readonly event: Event }>;
