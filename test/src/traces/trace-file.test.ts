import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { BadOptionError } from '../../../src/errors.ts';
import { BadTraceError } from '../../../src/traces/errors.ts';
import { readTrace } from '../../../src/traces/read-trace.ts';
import type { TraceFileRecord } from '../../../src/traces/trace.ts';
import { TraceFile } from '../../../src/traces/trace-file.ts';
import { TraceLines } from '../../../src/traces/trace-lines.ts';
import { Workplace } from '../cli/synod-process.ts';

const RECORDS: readonly TraceFileRecord[] = [
  { atMs: 0, event: 'begin', nodes: 2, faults: { loss: 0.25 } },
  { atMs: 0.5, event: 'start', node: '0', life: 1 },
  { atMs: 1, event: 'state', node: '0', actor: '0/leader', on: 'ünïcode', before: null, after: { a: 'b' } },
  { atMs: 2.25, event: 'send', id: '1', from: '0', to: '1', bytes: 7, checksum: 9, messages: ['p1a'] },
];

describe('trace files', () => {
  const workplace = new Workplace();
  after(() => workplace[Symbol.dispose]());

  function written(close = true): string {
    const path = workplace.file('run.jsonl', '{"trace":"synod" and what else was there before');
    const trace = new TraceFile(path, { world: 'simulated', protocol: 'paxos', seed: 7 });
    for (const record of RECORDS) trace.write(record);
    if (close) trace.close({ violated: true, invariant: 'agreement', message: 'slot 1\nhas two' });
    trace[Symbol.dispose]();
    return readFileSync(path, 'utf8');
  }

  function readError(content: string): { readonly line: number; readonly message: string } {
    try {
      readTrace('run.jsonl', content);
    } catch (error) {
      if (error instanceof BadTraceError) return error;
      throw error;
    }
    return { line: 0, message: 'no error was thrown' };
  }

  /** Builds a file with valid checksums, as another release might have written it. */
  function checked(...values: readonly object[]): string {
    const lines = new TraceLines();
    return values.map((value) => `${lines.write(value)}\n`).join('');
  }

  it('reads back the header, events and outcome that were written', () => {
    const { header, records, outcome } = readTrace('run.jsonl', written());
    expect(header).to.deep.include({ trace: 'synod', version: 7 });
    expect(header.run).to.deep.equal({ world: 'simulated', protocol: 'paxos', seed: 7 });
    expect(records).to.deep.equal(RECORDS);
    expect(outcome).to.deep.equal({ violated: true, invariant: 'agreement', message: 'slot 1\nhas two' });
  });

  const saved: Readonly<Record<string, (content: string) => string>> = {
    'with a byte order mark': (content) => `\uFEFF${content}`,
    'with Windows line endings': (content) => content.replaceAll('\n', '\r\n'),
    'without a final newline': (content) => content.trimEnd(),
    'with blank lines': (content) => `\n${content.replaceAll('\n', '\n \n')}\n`,
    'with spaces around its lines': (content) => content.replaceAll('\n', '  \n\t'),
  };
  for (const [how, save] of Object.entries(saved)) {
    it(`reads a trace that was saved ${how}`, () => {
      const content = written();
      expect(readTrace('run.jsonl', save(content))).to.deep.equal(readTrace('run.jsonl', content));
    });
  }

  it('writes one line of JSON per event', () => {
    const lines = written().trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line).event)).to.deep.equal([
      undefined,
      'begin',
      'start',
      'state',
      'send',
      'end',
    ]);
  });

  it('detects truncation at any offset and reports the line', () => {
    const content = written();
    for (let end = 0; end < content.length; end += 7) {
      const { line, message } = readError(content.slice(0, end));
      expect(message).to.match(/cut off|not a trace/);
      expect(line).to.equal(content.slice(0, end).split('\n').length);
    }
    expect(readError(written(false)).message).to.equal(
      'run.jsonl:6: the trace is cut off: its last line is missing. Record it again',
    );
  });

  it('detects edited, removed, swapped and appended lines and reports the line', () => {
    const content = written();
    const lines = content.split('\n');
    for (const [index, line] of lines.entries()) {
      if (line === '') continue;
      const changed = lines.with(index, line.replace(/([0-9])(?=[^0-9"]*,"check")/, 'x'));
      const { line: at, message } = readError(changed.join('\n'));
      if (changed[index] !== line) expect([at, message]).to.deep.equal([index + 1, message]);
      const without = lines.toSpliced(index, 1).join('\n');
      expect(readError(without).line).to.be.oneOf([index + 1, 1]);
    }
    expect(readError(content.replace('"atMs":1,', '"atMs":3,'))).to.deep.include({
      line: 4,
      message: 'run.jsonl:4: checksum mismatch: this line or an earlier line was edited',
    });
    const swapped = [lines[0], lines[2], lines[1], ...lines.slice(3)].join('\n');
    expect(readError(swapped).line).to.equal(2);
    expect(readError(`${content}{}\n`)).to.include({ line: 7 });
  });

  it('rejects a trace with an unsupported version and names that version', () => {
    const other = checked({ trace: 'synod', version: 8, program: '9.1.0', run: {} });
    expect(readError(other).message).to.equal(
      'run.jsonl:1: the trace has version 8 (Synod 9.1.0), but only versions 1 to 7 are supported. ' +
        'Record it again, or read it with that release',
    );
  });

  it('rejects a trace with an unknown or malformed event, or an invalid header', () => {
    const header = {
      trace: 'synod',
      version: 1,
      program: '0',
      run: { world: 'simulated', protocol: 'p', seed: 1 },
    };
    const strange = checked(header, { n: 1, atMs: 0, event: 'explode' });
    expect(readError(strange)).to.deep.include({
      line: 2,
      message: 'run.jsonl:2: unknown or malformed event',
    });
    const unfit = checked(header, { n: 1, atMs: 0, event: 'start', node: 7, life: 1 });
    expect(readError(unfit)).to.include({ line: 2 });
    const shifted = checked(header, { n: 2, atMs: 0, event: 'start', node: '7', life: 1 });
    expect(readError(shifted)).to.include({ line: 2 });
    const nowhere = checked({ ...header, run: { world: 'elsewhere' } });
    expect(readError(nowhere).message).to.equal(
      'run.jsonl:1: the trace header does not describe a valid run',
    );
  });

  for (const [input, content] of Object.entries({
    'an empty file': '',
    'plain text': 'to be\nor not to be\n',
    'an unrelated JSON object': '{"type":"invoke"}\n',
    'a JSON array': '[]\n',
  })) {
    it(`rejects ${input} because it has no trace header`, () => {
      expect(readError(content)).to.include({ line: 1 });
      expect(readError(content).message).to.match(/^run\.jsonl:1: not a trace/);
    });
  }

  it('throws immediately if the trace file cannot be created', () => {
    const path = `${workplace.path}/no/such/folder`;
    expect(() => new TraceFile(path, { world: 'simulated', protocol: 'paxos', seed: 7 })).to.throw(
      BadOptionError,
    );
  });
});
