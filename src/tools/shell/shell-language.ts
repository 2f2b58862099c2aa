import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { NodeDownError } from '../../errors.ts';
import { excerpt } from '../../support/text.ts';
import { type Argument, type Command, command, present } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import { printStatus, statusOf } from './status.ts';

/** The output functions that are available to every shell command. */
export interface ShellOutput {
  /** Prints one line of a result. */
  print(line: string): void;
  /** Prints an informational message on a terminal. Does nothing if the shell is used through a pipe. */
  note(line: string): void;
  /** Whether a person reads the output. Results are then in words, and otherwise in a form for programs. */
  readonly isInteractive: boolean;
  /** Whether a fault belongs to a chosen moment, and so must not wait for the messages of earlier commands. */
  readonly isImmediate?: boolean;
  /** Maximum number of store entries that one command prints. Unlimited through a pipe. */
  readonly entriesMax: number;
}

/** The node ids that arguments are validated against. */
export interface ShellScope {
  readonly nodes: readonly number[];
}

/** An argument that names an existing node. */
export const node: Argument<ShellScope, number> = {
  label: 'N',
  read(line, { nodes }) {
    const word = present(line.word(), 'N');
    if (!/^\d+$/.test(word))
      throw new LineError(
        `"${excerpt(word)}" is not the number of a node; \`status\` lists the nodes and their roles`,
      );
    const id = Number(word);
    if (!nodes.includes(id)) throw new LineError(`there is no node ${id}; the nodes are ${nodes.join(', ')}`);
    return id;
  },
};

/** @param details Explains the columns. */
export function statusCommand(
  details: string,
): Command<ShellScope, ShellOutput & { readonly cluster: AnyCluster }> {
  return command({
    arguments: [],
    details,
    async act({ cluster, print, note, isInteractive }) {
      printStatus(await statusOf(cluster), print, isInteractive);
      note('`help status` explains the columns');
    },
  });
}

export function requireUp(cluster: Pick<Cluster, 'isUp'>, id: number): void {
  if (!cluster.isUp(id)) throw new NodeDownError(String(id));
}
