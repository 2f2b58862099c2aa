// Preloaded into a process, this lets its main thread add an error to the wall clock of all threads.
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';

if (isMainThread) setEnvironmentData('clockErrorMs', new Float64Array(new SharedArrayBuffer(8)));
export const clockErrorMs = getEnvironmentData('clockErrorMs') as Float64Array;
const { now } = Date;
Date.now = () => now() + clockErrorMs[0]!;
