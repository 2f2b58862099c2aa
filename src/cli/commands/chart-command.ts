import { Command, Option } from 'commander';
import { type Chart, chartOf } from '../../../actors/core/inspection/chart.ts';
import { importModule } from '../../../actors/support/import-module.ts';
import { moduleExists, moduleUrlOf } from '../../../actors/support/module-files.ts';
import { watchdog } from '../../../machines/shared/watchdog.ts';
import { machinesOf } from '../../durable/executor/module/machines-module.ts';
import { EXIT_OK, UsageError } from '../../support/exit-status.ts';
import { SIMULATED_PROTOCOL_NAMES } from '../../tools/built-in-protocols.ts';
import { chartsOf } from '../../tools/inspector/protocol-charts.ts';
import { loadProtocol } from '../../tools/simulation/load-protocol.ts';

/** The module is loaded from a bundle next to the layout engine, so only its type is imported here. */
type Formats = typeof import('../../tools/inspector/drawing/formats.ts');
const FORMATS_BUNDLE = new URL('../../../inspector/formats.js', import.meta.url);

const DETAILS = ['states', 'events', 'all'] as const;

interface ChartArguments {
  readonly format: keyof Formats['CHART_FORMATS'];
  readonly detail: (typeof DETAILS)[number];
}

/** `synod chart`: renders the statechart of a machine for use in documentation. */
export function chartCommand(setExitStatus: (status: number) => void): Command {
  return new Command('chart')
    .description('Draw the statechart of a protocol role or of your own machine.')
    .argument(
      '<machine>',
      'a protocol role, such as raft/server, or a module export, such as machines.js#order',
    )
    .addOption(
      new Option('--format <name>', 'output format').choices(['svg', 'mermaid', 'dot']).default('svg'),
    )
    .addOption(
      new Option(
        '--detail <name>',
        'what to show: only states, states and events, or also guards and actions',
      )
        .choices(DETAILS)
        .default('all'),
    )
    .action(async (machine: string, { format, detail }: ChartArguments) => {
      const chart = await findChart(machine);
      const { CHART_FORMATS } = (await import(FORMATS_BUNDLE.href)) as Formats;
      process.stdout.write(await CHART_FORMATS[format](chart, detail));
      setExitStatus(EXIT_OK);
    });
}

async function findChart(machine: string): Promise<Chart> {
  if (machine === 'watchdog') return chartOf(watchdog);
  const protocol = SIMULATED_PROTOCOL_NAMES.find(
    (name) => machine === name || machine.startsWith(`${name}/`),
  );
  if (protocol !== undefined)
    return choose(
      { ...(await chartsOf(await loadProtocol(protocol))), watchdog: chartOf(watchdog) },
      machine.slice(protocol.length + 1),
      `${protocol}/`,
    );
  // The path may contain # too.
  const split = moduleExists(machine) && !machine.startsWith('file:') ? null : /^(.*)#(.*)$/.exec(machine);
  const [, path = machine, name = ''] = split ?? [];
  if (!moduleExists(path))
    throw new UsageError(
      `"${machine}" is neither a file nor a protocol role such as raft/server (protocols: ${SIMULATED_PROTOCOL_NAMES.join(', ')})`,
    );
  const machines = Object.entries(machinesOf(await importModule(moduleUrlOf(path))));
  return choose(Object.fromEntries(machines.map(([key, one]) => [key, chartOf(one)])), name, `${path}#`);
}

/** Returns the chart called `name`. If `name` is empty and there is only one chart, returns that chart. */
function choose(charts: Readonly<Record<string, Chart>>, name: string, prefix: string): Chart {
  const names = Object.keys(charts);
  const found = name === '' && names.length === 1 ? names[0]! : name;
  if (Object.hasOwn(charts, found)) return charts[found]!;
  if (names.length === 0) throw new UsageError(`${prefix.slice(0, -1)} exports no XState machine`);
  const problem = name === '' ? '' : `there is no machine named "${name}"; `;
  throw new UsageError(`${problem}specify a machine: ${names.map((one) => prefix + one).join(', ')}`);
}
