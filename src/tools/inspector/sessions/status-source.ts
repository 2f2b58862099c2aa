/* The nodes of a built-in protocol show no actors to other processes, so their inspector draws what `status` reports. */
import { addressOf } from '../../../../actors/core/address.ts';
import { chartOf } from '../../../../actors/core/inspection/chart.ts';
import { setup } from '../../../../actors/xstate/library.ts';
import type { AnyCluster } from '../../../cluster/any-cluster.ts';
import { statusOf } from '../../shell/status.ts';
import { type ProtocolView, programViewOf } from '../protocol-views.ts';
import type { PolledSource } from './polled-states.ts';

const ROLE = 'status';

/** Returns a source with one actor on each running node. Its state and its data are the node's row in the status. */
export function statusSource(cluster: AnyCluster): PolledSource {
  const states =
    cluster.protocol === 'eventual'
      ? { up: {} }
      : {
          up: { on: { elected: 'leads' } },
          leads: { on: { replaced: 'up' } },
          learns: { on: { admitted: 'up' } },
        };
  const chart = chartOf(setup({}).createMachine({ id: ROLE, initial: 'up', states }));
  return {
    get nodes() {
      return cluster.nodes;
    },
    charts: async () => ({ [ROLE]: chart }),
    async actors({ address: wanted } = {}) {
      const running = (await statusOf(cluster)).rows.filter(({ state }) => state !== 'down');
      return Object.fromEntries(
        running.map(({ node, state, details, columns, lastColumns }) => {
          const address = addressOf(String(node), ROLE);
          return [
            node,
            (wanted ?? address) === address
              ? [{ address, value: state, context: { ...details, ...columns, ...lastColumns } }]
              : [],
          ];
        }),
      );
    },
  };
}

export function statusViewOf(title: string): ProtocolView {
  const facts = ['term', 'ballot', 'applied', 'pending', 'keys'].map((label) => ({ label, path: [label] }));
  return { ...programViewOf(title, [ROLE]), tones: { up: 'calm', learns: 'busy', leads: 'lead' }, facts };
}
