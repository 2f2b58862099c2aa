import { join } from 'node:path';
import type { Command } from 'commander';
import { folderOfPackage } from '../support/version.ts';

export interface ListedCommand {
  /** The command's line in `synod --help`. The commands for files share a line, and one that only Synod starts has none. */
  readonly summary?: string;
  /** The lines with which the command's help ends. A test runs them. */
  readonly example: readonly string[];
  /** Only the requested command is loaded, because loading all of them takes several times as long. */
  load(): Promise<(setExitStatus: (status: number) => void) => Command>;
}

/** The commands by what users want to do, in the order of `synod --help`. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, ListedCommand>>>> = {
  Experiment: {
    start: {
      summary: 'Run a cluster here, with a prompt to use and break it',
      example: ['npx synod start --protocol raft --nodes 5'],
      load: async () => (await import('./commands/start-command.ts')).startCommand,
    },
    run: {
      summary: 'Run a scenario script, or type one',
      example: ["printf 'start 3 1\\nset 0 colour blue\\ncrash 0\\nget 0 colour\\n' | npx synod run -"],
      load: async () => (await import('./commands/run-command.ts')).runCommand,
    },
    chart: {
      summary: 'Draw the statechart of a role or a machine',
      example: ['npx synod chart raft/server > server.svg'],
      load: async () => (await import('./commands/chart-command.ts')).chartCommand,
    },
  },
  'Find bugs': {
    simulate: {
      summary: 'Run a protocol under random faults, in virtual time',
      example: ['npx synod simulate --protocol raft --seeds 3'],
      load: async () => (await import('./commands/simulate-command.ts')).simulateCommand,
    },
    search: {
      summary: 'Steer simulations towards rare states',
      example: ['npx synod search --protocol raft --until 1s'],
      load: async () => (await import('./commands/search-command.ts')).searchCommand,
    },
    explore: {
      summary: 'Visit every state of a small cluster',
      example: ['npx synod explore --protocol 2pc --operations 1 --surprises 0'],
      load: async () => (await import('./commands/explore-command.ts')).exploreCommand,
    },
    replay: {
      example: [
        'npx synod simulate --protocol raft --seed 1 --trace run.jsonl',
        'npx synod replay run.jsonl',
      ],
      load: async () => (await import('./commands/replay-command.ts')).replayCommand,
    },
    export: {
      example: [
        'npx synod simulate --protocol raft --seed 1 --trace run.jsonl',
        'npx synod export --format chrome run.jsonl > run.json',
      ],
      load: async () => (await import('./commands/export-command.ts')).exportCommand,
    },
    verify: {
      example: [
        "echo '{:process 0, :type :invoke, :f :write, :value 1}' > history.edn",
        "echo '{:process 0, :type :ok, :f :write, :value 1}' >> history.edn",
        'npx synod verify --model register history.edn',
      ],
      load: async () => (await import('./commands/verify-command.ts')).verifyCommand,
    },
  },
  Measure: {
    bench: {
      summary: 'Measure throughput, latency and failover',
      example: ['npx synod bench --operations write --rounds 1 --in-flight 16 --seconds 1'],
      load: async () => (await import('./commands/bench-command.ts')).benchCommand,
    },
    generate: {
      example: ['npx synod generate > long.test'],
      load: async () => (await import('./commands/generate-command.ts')).generateCommand,
    },
  },
  'Run on hosts': {
    serve: {
      summary: 'Run one node of a cluster',
      example: ['npx synod serve --node 0 --members 0=127.0.0.1:7400 --data node-0'],
      load: async () => (await import('./commands/serve-command.ts')).serveCommand,
    },
    connect: {
      summary: 'Open a prompt for a running cluster',
      example: ['# while the example of `synod serve` is running', 'npx synod connect 127.0.0.1:7400'],
      load: async () => (await import('./commands/connect-command.ts')).connectCommand,
    },
    status: {
      summary: 'Show the nodes of a cluster, or the format of data',
      example: [
        '# while the example of `synod serve` is running',
        'npx synod status --connect 127.0.0.1:7400',
      ],
      load: async () => (await import('./commands/status-command.ts')).statusCommand,
    },
    watchdog: {
      example: ['# prints its version, and exits when its input ends', 'npx synod watchdog < /dev/null'],
      load: async () => (await import('./commands/watchdog-command.ts')).watchdogCommand,
    },
  },
  'Keep data': {
    backup: {
      summary: 'Write a cluster or an actor system to a file',
      example: [
        '# while the example of `synod serve` is running',
        'npx synod backup cluster.backup --connect 127.0.0.1:7400',
      ],
      load: async () => (await import('./commands/backup-command.ts')).backupCommand,
    },
    restore: {
      summary: 'Create a data folder or a schema from a backup',
      example: [
        '# after the example of `synod backup`',
        'npx synod restore cluster.backup --data restored --nodes 3',
      ],
      load: async () => (await import('./commands/restore-command.ts')).restoreCommand,
    },
    check: {
      summary: 'Verify the files of a data folder',
      example: ["echo 'set colour blue' | npx synod start --data data", 'npx synod check --data data'],
      load: async () => (await import('./commands/check-command.ts')).checkCommand,
    },
  },
  'Run actors': {
    init: {
      summary: 'Create a project with durable actors',
      example: ['npx synod init shop'],
      load: async () => (await import('./commands/init-command.ts')).initCommand,
    },
    actors: {
      summary: 'Find, explain and repair actors, or check a deploy',
      example: [
        '# for an actor system in this database',
        'npx synod actors list --postgres postgres://localhost/shop',
      ],
      load: async () => (await import('./commands/actors-command.ts')).actorsCommand,
    },
    queues: {
      summary: 'Show and pause queues, or change their limits',
      example: [
        '# for an actor system in this database',
        'npx synod queues list --postgres postgres://localhost/shop',
      ],
      load: async () => (await import('./commands/queues-command.ts')).queuesCommand,
    },
    schedules: {
      summary: 'Show, change, pause and run schedules',
      example: [
        '# for an actor system in this database',
        'npx synod schedules list --postgres postgres://localhost/shop',
      ],
      load: async () => (await import('./commands/schedules-command.ts')).schedulesCommand,
    },
    postgres: {
      summary: 'Set up and maintain a PostgreSQL schema',
      example: ['npx synod postgres schema > schema.sql'],
      load: async () => (await import('./commands/postgres-command.ts')).postgresCommand,
    },
  },
};

export const COMMANDS: Readonly<Record<string, ListedCommand>> = Object.assign({}, ...Object.values(GROUPS));

/** Returns the text of `synod --help`. Headings on lines of their own would not fit a screen of 24 lines. */
export function overview(): string {
  const rows = Object.entries(GROUPS).flatMap(([group, commands]) =>
    Object.entries(commands)
      .filter(([, { summary }]) => summary !== undefined)
      .map(
        ([name, { summary }], index) =>
          `${(index === 0 ? group : '').padEnd(13)}  ${name.padEnd(9)}  ${summary}`,
      ),
  );
  return [
    'Synod runs, tests and shows replicated systems and durable actors.',
    'Begin with `synod start` for a cluster, or `synod init FOLDER` for a project.',
    'Usage: synod COMMAND [options]  |  synod COMMAND --help  |  synod --version',
    ...rows,
    'Use files      replay or export a trace, verify a history, generate a script',
    `The manual begins at ${join(folderOfPackage(), 'README.md')}\n`,
  ].join('\n');
}
