import { setup } from 'xstate';
import { addressOf } from '../../../../actors/core/address.ts';
import { type Effect, send, warn } from '../../../../actors/core/effects.ts';
import { CLIENTS } from '../../../../actors/core/host.ts';
import type { LoadProgram, ProgramContext } from '../../../../actors/core/program.ts';
import { drainTogether } from '../../../../actors/hosts/hosted/drain-together.ts';
import { HostedNode } from '../../../../actors/hosts/hosted/hosted-node.ts';
import { WorkerChannels } from '../../../../actors/hosts/hosted/worker-channels.ts';
import type { Journal, JournalKey } from '../../../../actors/storage/journal.ts';
import { executorOf, shardProgram } from '../../../../machines/actor-system/backends/shard-program.ts';
import { put, readValue } from '../../../../machines/actor-system/data/records.ts';
import { type ActorSettings, actorSettings } from '../../../../machines/actor-system/shard/settings.ts';
import { OnDemandJournal } from '../../../on-demand-journal.ts';

// The node side of a backend that hosts many shards on one thread, with one executor and journals that load on demand.
// It has a single process, so it needs no fence, and all callers have the node name `CLIENTS`.

export const SHARDS = ['0', '1', '2', '3'];
export const HOST = 'host';
export const LINK = 'link';

export type ShardFrame = { readonly type: 'frame'; readonly shard: string; readonly frame: Uint8Array };
/** Stops a shard and starts it again in a new run, as if it had moved to another process. */
export type Move = { readonly type: 'move'; readonly shard: string };

export const program: LoadProgram = async (context, options) => {
  const { machines, ...overrides } = options as ActorSettings & { readonly machines: string };
  const settings = actorSettings(overrides);
  const worker = await context.startWorker!(
    executorOf(machines, { ...settings, isDurable: true, isShared: true }),
  );
  const channels = new WorkerChannels([worker]);
  const running = new Map<string, { readonly hosted: HostedNode; readonly close: () => void }>();
  const effects: Effect[] = [];
  const wake = () => context.inject!(HOST, { type: 'wake' });
  const emit = (effect: Effect) => effects.push(effect) && wake();

  const host = (shard: string, run: number): void => {
    const { workers, close } = channels.open();
    const hosted = new HostedNode({
      name: shard,
      nodes: SHARDS,
      on: context.node,
      run,
      program: (own) =>
        shardProgram(own, settings, {
          isDurable: true,
          hasSuccessor: true,
          mayHaveUnindexedRuns: false,
          fitsKey: () => true,
        }),
      services: context as Required<ProgramContext>,
      workers,
      journal: journalOf(shard, context),
      send(destination, frame) {
        if (SHARDS.includes(destination)) running.get(destination)?.hosted.receive(frame, shard);
        else emit(send<ShardFrame>(addressOf(CLIENTS, LINK), { type: 'frame', shard, frame }));
      },
      warn: (error) => emit(warn(error)),
      failed: (error) => emit(warn(error as Error)),
      wake,
    });
    running.set(shard, { hosted, close });
  };
  // Transactions become durable in order, so the new run sees everything that the earlier one has written.
  const begin = (shard: string): void => {
    const run = (readValue<number>(context.journal.get(['run', shard])) ?? 0) + 1;
    context.journal.commit([put(['run', shard], run)], () => host(shard, run));
  };
  SHARDS.forEach(begin);

  const machine = setup({
    types: {} as { events: ShardFrame | Move | { readonly type: 'wake' } },
    actions: {
      handle({ event }): Effect[] {
        const target = event.type === 'wake' ? undefined : running.get(event.shard);
        if (event.type === 'frame') target?.hosted.receive(event.frame, CLIENTS);
        if (event.type === 'move' && target !== undefined) {
          running.delete(event.shard);
          target.hosted.stop();
          target.close();
          begin(event.shard);
        }
        for (const { hosted } of running.values()) hosted.takeTurn();
        return effects.splice(0);
      },
    },
  }).createMachine({
    on: { frame: { actions: 'handle' }, move: { actions: 'handle' }, wake: { actions: 'handle' } },
  });
  const nodes = () => Array.from(running.values(), ({ hosted }) => hosted);
  return {
    roles: { [HOST]: machine },
    start: [{ role: HOST, input: undefined }],
    drain: { graceMs: settings.closeGraceMs, begin: (done) => drainTogether(nodes(), done) },
  };
};

/** Returns the part of the node's journal that belongs to a shard. */
function journalOf(shard: string, { journal, clock, random }: ProgramContext): Journal {
  const own = (key: JournalKey): JournalKey => [shard, ...key];
  const view: Pick<Journal, 'get' | 'range'> = {
    get: (key) => journal.get(own(key)),
    *range(prefix, from) {
      for (const [key, value] of journal.range(own(prefix), from && own(from))) yield [key.slice(1), value];
    },
  };
  const writing: Omit<Journal, 'get' | 'range'> = {
    commit: (writes, durable) =>
      journal.commit(
        writes.map((write) =>
          'key' in write ? { ...write, key: own(write.key) } : unsupported('bulk writes'),
        ),
        durable,
      ),
    snapshot: () => unsupported('snapshots'),
    flushes: 0,
  };
  return Object.assign(new OnDemandJournal(view, clock, random, { delayMsMax: 2 }), writing);
}

function unsupported(what: string): never {
  throw new Error(`a shard of this backend needs no ${what}`);
}
