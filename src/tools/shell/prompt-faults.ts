import type { AnyCluster } from '../../cluster/any-cluster.ts';
import type { ProtocolKind } from '../scenario/actions.ts';
import { type Commands, command, runningOn } from '../scenario/command.ts';
import { LineError } from '../scenario/errors.ts';
import { type Faults, faultCommands } from '../scenario/fault-commands.ts';
import { node, type ShellOutput, type ShellScope } from './shell-language.ts';

type FaultSession = ShellOutput & { readonly cluster: AnyCluster };

/** What a prompt needs to know about the effect of a fault on its protocol. */
export interface FaultEffects<Session> {
  describeCrash(id: number, session: Session): string;
  /** Returns a suffix for the message about a cut link. */
  describeCut?(session: Session): string;
  /** Waits until the nodes have sent the messages of earlier commands, which must not count towards a crash. */
  settle?(session: Session): Promise<void>;
}

const failCommand = command<ShellScope, FaultSession, [number]>({
  arguments: [node],
  example: '1',
  async act({ cluster, note }, id) {
    await cluster.fail(id);
    note(cluster.isUp(id) ? `the watchdog has restarted node ${id}` : `node ${id} stays down`);
  },
});

/** Returns the commands for faults and links at a prompt. */
export function promptFaults<Session extends FaultSession>(
  protocol: ProtocolKind,
  effects: FaultEffects<Session>,
): Commands<ShellScope, Session> {
  const runOf = (session: Session) => ({ faults: describedFaults(protocol, session, effects) });
  return { ...runningOn(faultCommands(protocol, node), runOf), fail: failCommand };
}

function describedFaults<Session extends FaultSession>(
  protocol: ProtocolKind,
  session: Session,
  effects: FaultEffects<Session>,
): Faults {
  const { cluster, note } = session;
  return {
    async crash(id) {
      await cluster.crash(id);
      note(effects.describeCrash(id, session));
    },

    async restart(id) {
      const wasUp = cluster.isUp(id);
      await cluster.restart(id);
      note(wasUp ? `node ${id} was already up` : `node ${id} is up`);
    },

    async setLink(a, b, isConnected) {
      if (a === b) throw new LineError(`cannot link node ${a} to itself`);
      await cluster[isConnected ? 'connect' : 'disconnect'](a, b);
      const state = isConnected ? 'connected' : `disconnected${effects.describeCut?.(session) ?? ''}`;
      note(`${a} and ${b} are ${state}`);
    },

    async crashAt(moment, id, message) {
      if (!session.isImmediate) await effects.settle?.(session);
      cluster[moment](id, message);
      const when = moment === 'crashBefore' ? 'before' : 'after';
      const cause = protocol === 'module' ? 'request' : 'set';
      note(`node ${id} will crash ${when} it sends ${message}; a ${cause} makes the nodes send messages`);
    },
  };
}
