import { expect } from 'chai';
import type { Envelope, Message } from '../../../../../actors/core/address.ts';
import { STEP_LENGTH_MAX } from '../../../../../src/tools/simulation/search/show-step.ts';
import { LINES_MAX, summarize } from '../../../../../src/tools/simulation/search/summary.ts';
import type { ExperimentRecord } from '../../../../../src/traces/experiment-record.ts';
import type { NodeCopy } from '../../../../../src/traces/show-contents.ts';

/** A message that node 0 sends to node 1, and the context of node 1 afterwards. */
type Exchange = readonly [message: Message, context: object];

/** Summarizes a run in which node 1 handles one message in each millisecond. Returns the lines without their times. */
async function summaryOf(initial: object, exchanges: readonly Exchange[]): Promise<string[]> {
  const copyOf = (context: object): NodeCopy => ({
    actors: [{ address: '1/server', snapshot: { context } }],
  });
  const records: ExperimentRecord[] = [{ atMs: 0, event: 'start', node: '1', life: 1 }];
  const frames = new Map<number, Envelope[]>();
  const states = new Map([[0, copyOf(initial)]]);
  for (const [index, [message, context]] of exchanges.entries()) {
    const atMs = index + 1;
    const frame = { atMs, id: String(index), from: '0', to: '1', bytes: 1, messages: [message.type] };
    records.push({ ...frame, event: 'send' }, { ...frame, event: 'deliver' });
    frames.set(records.length - 1, [{ from: '0/server', to: '1/server', message }]);
    records.push({ atMs, event: 'turn', node: '1' });
    states.set(records.length - 1, copyOf(context));
  }
  const observe = async () => ({ frames, states });
  const lines = await summarize(records, { invariant: 'agreement', types: undefined, observe });
  return lines.map((line) => line.replace(/^ *[\d.]+ ms {2}/, ''));
}

describe('the summary of a failing run', () => {
  it('keeps an early step of a rare kind among many common ones', async () => {
    const exchanges = Array.from({ length: 300 }, (_, index): Exchange => {
      return [{ type: 'append', index }, { length: index === 100 ? 0 : index + 1 }];
    });
    const lines = await summaryOf({ length: 0 }, exchanges);
    expect(lines).to.have.length(LINES_MAX);
    expect(lines[0]).to.match(/^… 47 of 301 steps/);
    expect(lines).to.include('0/server → 1/server: append { index: 100 }; server sets length: 100 → 0');
    expect(lines.at(-1)).to.equal(
      '0/server → 1/server: append { index: 299 }; server sets length: 299 → 300',
    );
  });

  it('shows the fields after a long list, and the length of a list that was cut', async () => {
    const log = Array.from({ length: 50 }, (_, term) => ({ term }));
    const [line] = await summaryOf({ log }, [[{ type: 'append', log, commit: 7 }, { log: log.slice(0, 9) }]]);
    expect(line).to.match(/append \{ log: Array\(50\) .*…, commit: 7 \}; server sets log.length: 50 → 9, /);
  });

  it('bounds the length of a line, and counts the changes that it omits', async () => {
    const fields = Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`field${index}`, index]));
    const [line, long] = await summaryOf({}, [
      [{ type: 'fill', ...fields }, fields],
      [{ type: 'x'.repeat(5000) }, fields],
    ]);
    expect(line).to.match(/server sets field0: undefined → 0, .*; and 4\d\d more$/);
    expect(long).to.have.length(STEP_LENGTH_MAX);
  });

  it('escapes line breaks and control characters in types, keys and values', async () => {
    const text = 'a\n\u001b[2J\u202e';
    const [line] = await summaryOf({}, [[{ type: text, text }, { [text]: text }]]);
    expect(line).to.contain('server sets a\\u000a\\u001b[2J\\u202e: undefined');
    expect(line).not.to.match(/[\p{Cc}\p{Cf}]/u);
  });
});
