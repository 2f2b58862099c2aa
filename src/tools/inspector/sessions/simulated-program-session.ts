import { pagePrompt } from '../../shell/page-prompt.ts';
import type { DefinedProtocol } from '../../simulation/user-protocol/define-protocol.ts';
import { ProgramSystem } from '../../simulation/user-protocol/program-system.ts';
import { displayOf } from '../protocol-display.ts';
import { SimulatedSession } from './simulated-session.ts';

/**
 * Creates a session for a user's protocol, whose only faults are those that the user injects. The clients run
 * the protocol's workload.
 * @throws The error of a program that cannot start.
 */
export async function simulatedProgramSession(
  protocol: DefinedProtocol,
  seed: number,
  size: number = protocol.sizes({})[0]!,
): Promise<SimulatedSession> {
  const { view, sampler } = await displayOf(protocol);
  const nodes = Array.from({ length: size }, (_, node) => String(node));
  return new SimulatedSession({
    introduction: { title: view.title, subtitle: `seed ${seed}`, view },
    sampler,
    make: (trace) => {
      const world = { seed, trace, skipIdle: false };
      const system = new ProgramSystem(protocol.definition, { seed, nodes, world, instruments: [] });
      // The clients repeat their requests until the nodes are up.
      void system.work();
      void system.cluster.start().catch(() => {});
      return { cluster: system.cluster, world: system.host, prompt: pagePrompt(system.cluster) };
    },
  });
}
