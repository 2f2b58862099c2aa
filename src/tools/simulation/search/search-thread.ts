import { loadProtocol } from '../load-protocol.ts';
import type { SwarmSettings } from '../swarm/swarm.ts';
import { type Examined, examineSchedule, type Schedule } from './schedule.ts';

/** A task for a worker thread of a guided swarm, consisting of one run. */
export interface ScheduleTask extends SwarmSettings {
  readonly faultPhaseMs: number;
  readonly schedule: Schedule;
}

export default async function examineTask(task: ScheduleTask): Promise<Examined> {
  const { protocol, schedule, ...settings } = task;
  return examineSchedule({ ...settings, protocol: await loadProtocol(protocol) }, schedule);
}
