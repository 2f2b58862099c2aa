import { CallKeys } from '../delivery/call-keys.ts';
import { HeldInputs } from '../delivery/held-inputs.ts';
import { Intake } from '../delivery/intake.ts';
import { Outbox } from '../delivery/outbox.ts';
import { Senders } from '../delivery/senders.ts';
import { HANDLERS } from '../operations/handlers.ts';
import { Eviction } from '../timers/eviction.ts';
import { KEPT_MS_MIN, Retention } from '../timers/retention.ts';
import { WakeUps } from '../timers/wake-ups.ts';
import type { WithLifecycle } from './lifecycle.ts';
import type { Setup } from './setup.ts';

export type WithDelivery = ReturnType<typeof assembleDelivery>;

/** Creates the parts that accept and send operations, and the timers that wake, evict and delete actors. */
export function assembleDelivery({ options }: Setup, parts: WithLifecycle) {
  const { nodes, backend, settings, random } = options;
  const { mailboxMax } = settings;
  const { isDurable, fitsKey } = backend;
  const { clock, transaction, durability, records, keyRecords, replies, streams, notices } = parts;
  const { reads, journal, nonce, origin, entries, index, directory, executors, limiter } = parts;
  const { outgoing, watchers, mailboxes, remote, activations, loads, runner } = parts;
  const keys = new CallKeys({
    keyRecords,
    queued: entries.keys,
    directory,
    watchers,
    replies,
    notices,
    outgoing,
    reads,
    clock,
    durability,
    keysMs: parts.keysMs,
  });
  const held = new HeldInputs(backend.inbox);
  const retention = new Retention(
    {
      directory,
      index,
      runner,
      kept: watchers.kept,
      reads,
      clock,
      durability,
      keptMsMin: settings.keptMsMin ?? KEPT_MS_MIN,
      stop: ([machine, id]) => void intake.accept({ kind: 'stop', machine, id }),
    },
    settings.retention,
  );
  const intake: Intake = new Intake({
    retention,
    limiter,
    handlers: HANDLERS,
    keys,
    directory,
    records,
    inbox: backend.inbox,
    held,
    mailboxes,
    activations,
    runner,
    watchers,
    executors,
    replies,
    streams,
    notices,
    clock,
    mailboxMax,
    durability,
    fitsKey,
    nonce,
  });
  const senders = new Senders({
    intake,
    entries,
    replies,
    streams,
    notices,
    transaction,
    nodes,
    reads,
    random,
  });
  const outbox = new Outbox({ nodes, origin, journal, transaction, clock });

  const wakeUps = new WakeUps({
    directory,
    runner,
    loads,
    held,
    executors,
    limiter,
    records,
    clock,
    inMemoryMax: isDurable ? settings.inMemoryMax : Number.POSITIVE_INFINITY,
    reads,
  });
  for (const key of remote?.actors ?? []) wakeUps.noteInterrupted(key);
  const eviction = isDurable
    ? new Eviction({ directory, loads, runner, limiter, wakeUps, records, transaction, clock, settings })
    : undefined;
  return { ...parts, keys, held, intake, senders, outbox, wakeUps, eviction };
}
