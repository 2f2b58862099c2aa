import { writeFile } from 'node:fs/promises';
import { Command, Option } from 'commander';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { checkOutput, type OutputKind } from '../../support/output-file.ts';
import { toChrome } from '../../traces/exports/chrome.ts';
import { MERMAID_EVENTS_MAX, toMermaid } from '../../traces/exports/mermaid.ts';
import type { Selection } from '../../traces/exports/selection.ts';
import { SHIVIZ_PARSER, toShiviz } from '../../traces/exports/shiviz.ts';
import { readTrace } from '../../traces/read-trace.ts';
import type { Trace } from '../../traces/trace.ts';
import { nameOfInput, readInput } from '../input.ts';
import { eventNumber } from '../option-values.ts';
import { writeError } from '../output/streams.ts';

const FORMATS = ['shiviz', 'chrome', 'mermaid'] as const;
type Format = (typeof FORMATS)[number];

const OUTPUTS: Readonly<Record<Format, OutputKind>> = {
  shiviz: { name: 'a log for ShiViz', signature: SHIVIZ_PARSER },
  chrome: { name: 'an export for Perfetto', signature: '{"displayTimeUnit":"ms","traceEvents":' },
  mermaid: { name: 'a sequence diagram', signature: 'sequenceDiagram' },
};

interface ExportArguments extends Selection {
  readonly format: Format;
  readonly output?: string;
}

/** `synod export`: converts a trace for a visualization tool. */
export function exportCommand(setExitStatus: (status: number) => void): Command {
  return new Command('export')
    .description(
      'Convert a trace for a visualization tool: ShiViz (a log with vector clocks), Perfetto (Chrome trace events) or ' +
        'Mermaid (a sequence diagram).',
    )
    .argument('<file>', 'trace written by --trace of simulate, run or start; - for standard input')
    .addOption(new Option('--format <name>', 'output format').choices(FORMATS).makeOptionMandatory())
    .option('-o, --output <file>', 'write to this file instead of standard output')
    .option('--from <n>', 'number of the first event to export', eventNumber('--from'))
    .option('--until <n>', 'number of the last event to export', eventNumber('--until'))
    .option('--messages <list>', 'export only frames that carry these message types: p1a,p1b', (text) =>
      text.split(',').map((type) => type.trim()),
    )
    .action(async (path: string, options: ExportArguments) => {
      await exportFile(path, options);
      setExitStatus(EXIT_OK);
    });
}

async function exportFile(path: string, { format, output, ...selection }: ExportArguments): Promise<void> {
  if (output !== undefined) checkOutput('--output', output, OUTPUTS[format]);
  const trace = readTrace(nameOfInput(path), await readInput(path));
  const drawing = draw(trace, format, selection);
  if (output === undefined) {
    process.stdout.write(drawing);
    return;
  }
  try {
    await writeFile(output, drawing);
  } catch (cause) {
    throw new UsageError(`cannot write ${output}: ${String(cause)}`);
  }
}

function draw(trace: Trace, format: Format, selection: Selection): string {
  if (format === 'shiviz') return toShiviz(trace, selection);
  if (format === 'chrome') return toChrome(trace, selection);
  const { text, left } = toMermaid(trace, selection);
  if (left > 0)
    writeError(
      `synod: ${left} events were omitted, because a diagram holds at most ${MERMAID_EVENTS_MAX}. Select events with --from, --until or --messages\n`,
    );
  return text;
}
