import type { Application } from '../../../../machines/replication/application/application.ts';
import type { AnyCluster } from '../../../cluster/any-cluster.ts';
import type { Cluster } from '../../../cluster/cluster.ts';
import type { EventualCluster } from '../../../cluster/eventual/eventual-cluster.ts';
import { NodeGroup } from '../../../cluster/node-group.ts';
import { ProgramCluster } from '../../../cluster/programs/program-cluster.ts';
import type { TransactionCluster } from '../../../cluster/transactions/transaction-cluster.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { nameOfChoice } from '../../built-in-protocols.ts';
import type { Prompt } from '../../shell/page-prompt.ts';
import { pagePrompt } from '../../shell/page-prompt.ts';
import { isLocal } from '../../shell/remedies.ts';
import { loadDisplay } from '../protocol-display.ts';
import { programViewOf } from '../protocol-views.ts';
import { LiveSession } from './live-session.ts';
import { statusSource, statusViewOf } from './status-source.ts';

const SAMPLED = 'on hosts, sampled states only';

/** Creates an inspector session for a cluster that runs on threads, and for its `actors` if it hosts any. */
export async function liveClusterSession(
  cluster: Cluster | TransactionCluster | EventualCluster,
  prompt: Prompt,
  actors?: Actors,
  variant?: string,
): Promise<LiveSession> {
  const { view, sampler } = await loadDisplay(variant ?? nameOfChoice(cluster));
  const names =
    actors === undefined
      ? { title: view.title, subtitle: 'live' }
      : { title: 'Actors', subtitle: `live, on ${view.title}` };
  return new LiveSession({ introduction: { ...names, view }, sampler, cluster, prompt, actors });
}

/**
 * Creates an inspector session for a cluster of any protocol, with the commands of its shell.
 * @param module The URL of the user's protocol or variant that the cluster runs, if it is known.
 */
export async function anyClusterSession(
  cluster: AnyCluster,
  module?: string,
  applications?: readonly Application[],
): Promise<LiveSession> {
  const prompt = pagePrompt(cluster, applications);
  if (cluster instanceof ProgramCluster) {
    const isRemote = !isLocal(cluster) || NodeGroup.hasProcesses(cluster);
    const { view, sampler } =
      module === undefined
        ? { view: programViewOf(cluster.protocol, Object.keys(await cluster.charts())) }
        : await loadDisplay(module);
    const subtitle = isRemote ? SAMPLED : 'live';
    return new LiveSession({
      introduction: { title: view.title, subtitle, view },
      sampler,
      cluster,
      prompt,
      polled: isRemote ? cluster : undefined,
    });
  }
  const display = await loadDisplay(module ?? nameOfChoice(cluster));
  if (NodeGroup.hasProcesses(cluster)) {
    const { view, sampler } = display;
    return new LiveSession({
      introduction: { title: view.title, subtitle: SAMPLED, view },
      sampler,
      cluster,
      prompt,
      polled: cluster,
    });
  }
  if (cluster.nodes.some((node) => NodeGroup.runsHere(cluster, node)))
    return liveClusterSession(cluster, prompt, undefined, module);
  const view = statusViewOf(display.view.title);
  const introduction = { title: view.title, subtitle: 'on hosts, status only', view };
  return new LiveSession({ introduction, cluster, prompt, polled: statusSource(cluster) });
}
