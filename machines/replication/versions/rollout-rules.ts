import type { CodeDigests, SwitchChunk } from '../sessions/command.ts';
import type { Version, VersionStatus } from './application-versions.ts';

/** What one node has recently said about itself. */
export interface NodeVersions {
  readonly applied: number;
  readonly versions: readonly VersionStatus[];
  readonly code: CodeDigests;
  /** Whether the node cannot apply its next slot. */
  readonly isBlocked: boolean;
}

export interface RolloutMembers {
  /** The voters and the learners. */
  readonly all: readonly string[];
  readonly voters: readonly string[];
}

/** The reports of the nodes that have responded, including the local one. */
export type Reports = ReadonlyMap<string, NodeVersions>;

/**
 * Returns the switch that is due for an application, if any. Safety does not depend on these rules, because a replica never
 * applies an operation with other code than the log demands. They only keep a switch from stopping nodes.
 *
 * @param isComplete Whether the nodes that have not responded have had the time to.
 */
export function dueSwitch(
  { application, inForce, available }: VersionStatus,
  reports: Reports,
  { all, voters }: RolloutMembers,
  isComplete: boolean,
): SwitchChunk | undefined {
  const newest = available[0]!;
  if (newest === inForce) return undefined;
  const agrees = (node: string, test: (status: VersionStatus) => boolean): boolean => {
    const report = reports.get(node);
    if (report === undefined) return false;
    const status = statusIn(report, application);
    // A node without the application defers its operations, whatever their version.
    return status === undefined || test(status);
  };
  const switchTo = (to: Version): SwitchChunk => ({ kind: 'switch', application, from: inForce, to });
  if (all.every((node) => agrees(node, (status) => status.available[0] === newest))) return switchTo(newest);
  if (!isComplete || available.includes(inForce)) return undefined;
  // No majority can serve the version in force, so waiting for the other members would only prolong the outage.
  const target = inForce === null ? available.at(-1)! : newest;
  const needsTarget = (status: VersionStatus): boolean =>
    status.available.includes(target) && !status.available.includes(inForce);
  const supporters = voters.filter((node) => agrees(node, needsTarget));
  return 2 * supporters.length > voters.length ? switchTo(target) : undefined;
}

/**
 * Returns the cluster's version in force if the local node lacks it and another node has it. `isNewest` says that it is that
 * node's newest version, so that no switch is coming.
 */
export function versionServedElsewhere(
  { application, available }: VersionStatus,
  reports: Reports,
): { readonly version: Version; readonly isNewest: boolean } | undefined {
  const statuses = [...reports.values()]
    .sort((a, b) => b.applied - a.applied)
    .flatMap((report) => statusIn(report, application) ?? []);
  const version = statuses[0]!.inForce;
  if (available.includes(version) || !statuses.some((status) => status.available.includes(version)))
    return undefined;
  return { version, isNewest: statuses.some((status) => status.available[0] === version) };
}

/** Returns whether some member may have, or may yet compute, the results that the local node is blocked on. */
export function mayGetResults(
  { application, inForce }: VersionStatus,
  applied: number,
  reports: Reports,
  { all }: RolloutMembers,
): boolean {
  return all.some((node) => {
    const report = reports.get(node);
    if (report === undefined || report.applied > applied) return true;
    return statusIn(report, application)?.available.includes(inForce) === true;
  });
}

/** Returns whether a blocked node could continue from the sender's state, or would be no worse off than the sender. */
export function isStateUsable(sender: readonly VersionStatus[], receiver: NodeVersions): boolean {
  return sender.every(({ application, inForce, available }) => {
    const status = statusIn(receiver, application);
    return status === undefined || status.available.includes(inForce) || !available.includes(inForce);
  });
}

function statusIn({ versions }: NodeVersions, application: string): VersionStatus | undefined {
  return versions.find((status) => status.application === application);
}
