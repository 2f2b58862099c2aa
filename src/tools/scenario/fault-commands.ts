/* The commands for faults and links, in the scripts and at the prompts of all protocols. */
import { CLIENTS } from '../../../actors/core/host.ts';
import type { LinkEndpoint } from '../../cluster/link-controls.ts';
import type { ProtocolKind } from './actions.ts';
import { type Argument, type Command, command, labelled } from './command.ts';
import { LineError } from './errors.ts';
import { MESSAGES, messageArgument } from './message-types.ts';

export type CrashMoment = 'crashBefore' | 'crashAfter';

/** Carries out the commands. A script first waits for its earlier commands, and a prompt describes the effect. */
export interface Faults {
  crash(node: number): Promise<void>;
  restart(node: number): Promise<void>;
  setLink(a: number, b: number, isConnected: boolean): Promise<void>;
  crashAt(moment: CrashMoment, node: number, message: string): Promise<void>;
}

export interface FaultRun {
  readonly faults: Faults;
}

export interface DirectionRun {
  readonly faults: {
    setDirection(from: LinkEndpoint, to: LinkEndpoint, isConnected: boolean): Promise<void>;
  };
}

type FaultName = 'crash' | 'restart' | 'disconnect' | 'connect' | CrashMoment;

/** @param node Reads the number of a node. The labels of the other arguments follow the letter case of its label. */
export function faultCommands<Scope>(
  protocol: ProtocolKind,
  node: Argument<Scope, number>,
): Record<FaultName, Command<Scope, FaultRun>> {
  const [a, b] = node.label === node.label.toUpperCase() ? ['A', 'B'] : ['a', 'b'];
  const nodeCommand = (name: 'crash' | 'restart') =>
    command<Scope, FaultRun, [number]>({
      arguments: [node],
      example: '1',
      act: ({ faults }, id) => faults[name](id),
    });
  const linkCommand = (isConnected: boolean) =>
    command<Scope, FaultRun, [number, number]>({
      arguments: [labelled(node, a), labelled(node, b)],
      example: '0 1',
      act: ({ faults }, one, other) => faults.setLink(one, other, isConnected),
    });
  const crashCommand = (moment: CrashMoment) =>
    command<Scope, FaultRun, [number, string]>({
      arguments: [node, messageArgument(protocol)],
      example: MESSAGES[protocol].examples[moment],
      details: MESSAGES[protocol].details,
      act: ({ faults }, id, message) => faults.crashAt(moment, id, message),
    });
  return {
    crash: nodeCommand('crash'),
    restart: nodeCommand('restart'),
    disconnect: linkCommand(false),
    connect: linkCommand(true),
    crashBefore: crashCommand('crashBefore'),
    crashAfter: crashCommand('crashAfter'),
  };
}

/** Only scripts have these commands, because a prompt cannot work without the links of its client. */
export function directionCommands<Scope>(
  node: Argument<Scope, number>,
): Record<'drop' | 'pass', Command<Scope, DirectionRun>> {
  const end = (label: string): Argument<Scope, LinkEndpoint> => ({
    label,
    read: (line, scope) =>
      line.fork().word() === CLIENTS ? (line.word() as LinkEndpoint) : node.read(line, scope),
  });
  const directionCommand = (isConnected: boolean) =>
    command<Scope, DirectionRun, [LinkEndpoint, LinkEndpoint]>({
      arguments: [end('from'), end('to')],
      example: '1 2',
      details: 'Each end is a server, or the word clients. Does not wait for earlier commands.',
      declare(_scope, from, to) {
        if (from === to) throw new LineError('the two ends of a link must differ');
      },
      act: ({ faults }, from, to) => faults.setDirection(from, to, isConnected),
    });
  return { drop: directionCommand(false), pass: directionCommand(true) };
}
