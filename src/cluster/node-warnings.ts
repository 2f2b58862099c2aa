import type { Warning } from '../../actors/support/errors.ts';
import { emitWarning } from '../../actors/support/inert.ts';
import { warningCallback } from '../../actors/support/isolated-callback.ts';
import { EqualWarnings } from '../support/equal-warnings.ts';

/**
 * The warnings that only `onWarning` receives. They report a problem that corrects itself, or that every connection
 * attempt of another host can cause. Any other code is printed by default, so that a new one cannot go unnoticed.
 */
const QUIET: ReadonlySet<string> = new Set([
  'SYNOD_BAD_FRAME',
  'SYNOD_BAD_GOSSIP',
  'SYNOD_CORRUPT_SNAPSHOT',
  'SYNOD_FILES_MISSING',
  'SYNOD_NOT_REACHED',
  'SYNOD_PEER_REFUSED',
  'SYNOD_SET_ASIDE',
  'SYNOD_STILL_CHECKING',
  'SYNOD_TLS_MISMATCH',
  'SYNOD_UNKNOWN_MEMBER',
  'SYNOD_WARNING',
]);

/** The warnings about a deploy, which each shard reports with the same message. */
const REPEATED: ReadonlySet<string> = new Set(['SYNOD_BAD_QUEUES', 'SYNOD_STEPS_CHANGED']);

/** The warnings that any number of actors or schedules can cause. */
const PER_ACTOR: ReadonlySet<string> = new Set([
  'SYNOD_ACTOR_UNREADABLE',
  'SYNOD_CRON_MISREAD',
  'SYNOD_DELAY_LOST',
  'SYNOD_EXECUTOR_ENDED',
  'SYNOD_LISTENER_LOST',
  'SYNOD_REPEATED_INTERRUPTIONS',
  'SYNOD_SCHEDULE_REWOUND',
  'SYNOD_SCHEDULE_SKIPPING',
  'SYNOD_UNCAUGHT',
]);
/** What differs between those: the id in `machine/id`, the id of a schedule or of its run, and times. */
const PARTICULARS = /(?<=^\w+\/|[ ']\w+\/)\S+|(?<=schedule |run \S+ )'[^']*'|\d{4}-\d\d-\d\dT[\d:.]+Z/g;

function defaultEmitter(): (warning: Warning) => void {
  const equal = new EqualWarnings();
  return (warning) => {
    if (PER_ACTOR.has(warning.code)) equal.emit(warning.message.replace(PARTICULARS, '*'), warning);
    else emitUnlessQuiet(warning);
  };
}

function emitUnlessQuiet(warning: Warning): void {
  if (!QUIET.has(warning.code) && !/^SYNOD_CERTIFICATE_/.test(warning.code)) emitWarning(warning);
}

/** Returns the function that passes the warnings of nodes to `onWarning`, or else emits them as process warnings. */
export function nodeWarningCallback(
  onWarning: (warning: Warning) => unknown = defaultEmitter(),
): (warning: Error) => void {
  const reported = new Set<string>();
  return warningCallback((warning) => {
    if (reported.has(warning.message)) return undefined;
    if (REPEATED.has(warning.code)) reported.add(warning.message);
    return onWarning(warning);
  });
}

/** Returns the default `onWarning` for a user's program on one machine, where only its own roles can send a bad frame. */
export function programWarningEmitter(): (warning: Warning) => void {
  let hasReportedFrame = false;
  return (warning) => {
    if (warning.code !== 'SYNOD_BAD_FRAME' || hasReportedFrame) return emitUnlessQuiet(warning);
    hasReportedFrame = true;
    emitWarning(warning);
  };
}
