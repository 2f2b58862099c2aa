import { importModule } from '../../../../../actors/support/import-module.ts';
import { Subscriptions } from '../../../../../src/durable/client/subscriptions.ts';
import type { Outbox } from '../../../../../src/durable/executor/activation/outbox.ts';
import type { OutgoingEvents } from '../../../../../src/durable/executor/activation/outgoing-events.ts';
import type { InstanceGate } from '../../../../../src/durable/executor/instance/instance-gate.ts';
import { invocationPath } from '../../../../../src/durable/messages/addresses.ts';
import { UPDATE } from '../../../../../src/durable/messages/client-messages.ts';
import { ActorReference } from '../../../../../src/durable/references/actor-reference.ts';
import type { Sessions } from '../../../../../src/durable/shard/delivery/sessions.ts';
import { moduleBeside } from '../../../../files.ts';

/**
 * A bug in the event delivery of actor systems. Once planted, it affects the whole thread until it is
 * disposed.
 */
export interface ActorBug {
  readonly what: string;
  /** The invariants that may detect the bug. */
  readonly invariants: readonly string[];
  /** Selects the workload that can reveal the bug, which saves the seeds that would not run it. */
  readonly settings?: Readonly<Record<string, unknown>>;
  plant(): Promise<Disposable>;
}

export const ACTOR_BUGS: readonly ActorBug[] = [
  {
    what: 'a shard forgets the other senders when a new one appears',
    invariants: ['Events are processed exactly once', 'ask returns its own snapshot'],
    async plant() {
      const prototype = await sessionsPrototype();
      const { open, apply } = prototype;
      /**
       * For each session table, maps every session seen so far to its blank replacement, or to undefined once
       * the session is forgotten.
       */
      const tables = new WeakMap<Sessions, Map<number, number | undefined>>();
      return patch(prototype, {
        open(this: Sessions, last) {
          const known = tables.get(this);
          for (const session of known?.keys() ?? []) known?.set(session, undefined);
          return open.call(this, last);
        },
        apply(this: Sessions, session, message, accept) {
          const known = tables.get(this) ?? new Map<number, number | undefined>();
          tables.set(this, known);
          const current = known.has(session)
            ? (known.get(session) ?? open.call(this, message.acknowledged))
            : session;
          known.set(session, current);
          return apply.call(this, current, message, accept);
        },
      });
    },
  },
  {
    what: 'a shard acknowledges the retry of a rejected send',
    invariants: ['Events are processed exactly once'],
    async plant() {
      const prototype = await sessionsPrototype();
      const { apply } = prototype;
      return patch(prototype, {
        apply(this: Sessions, session, message, accept) {
          const fresh = new Set<number>();
          const applied = apply.call(this, session, message, (operation, number) => {
            fresh.add(number);
            return accept(operation, number);
          });
          if (applied.kind !== 'results') return applied;
          const results = applied.results.map((result, index) => {
            const isRetriedSend =
              !fresh.has(message.first + index) && message.operations[index]?.kind === 'send';
            return isRetriedSend && result !== 'pending' ? null : result;
          });
          return { ...applied, results };
        },
      });
    },
  },
  {
    what: 'ask is a send followed by a read',
    invariants: ['ask returns its own snapshot'],
    plant: async () =>
      patch(ActorReference.prototype, {
        async ask(this: ActorReference, event, options) {
          await this.send(event, options);
          return this.getSnapshot(options);
        },
      }),
  },
  {
    what: 'a subscriber skips the updates whose frames were lost',
    invariants: ['Subscribers see every snapshot'],
    async plant() {
      const { receive } = Subscriptions.prototype;
      const forNoSubscription = UPDATE.encode({ subscriptions: [], change: { kind: 'absent' } });
      return patch(Subscriptions.prototype, {
        receive(this: Subscriptions, message) {
          const padding = Array.from({ length: message.first - 1 }, () => forNoSubscription);
          receive.call(this, { ...message, first: 1, updates: [...padding, ...message.updates] });
        },
      });
    },
  },
  {
    what: 'all invocations of an actor share one reply address',
    invariants: ['A request gets its own reply'],
    async plant() {
      const { prototype } = (await importExecutorModule('instance/instance-gate'))
        .InstanceGate as typeof InstanceGate;
      const { uniqueAddressOf } = prototype;
      return patch(prototype, {
        uniqueAddressOf(this: InstanceGate, child) {
          return Object.assign(uniqueAddressOf.call(this, child), { path: invocationPath(0, '') });
        },
      });
    },
  },
  {
    what: 'a request is sent twice',
    invariants: ['A request gets its own reply'],
    async plant() {
      const { prototype } = (await importExecutorModule('activation/outgoing-events'))
        .OutgoingEvents as typeof OutgoingEvents;
      const { sent } = prototype;
      return patch(prototype, {
        sent(this: OutgoingEvents, to, event, path) {
          if (event.type === 'synod.request') sent.call(this, to, event, path);
          sent.call(this, to, event, path);
        },
      });
    },
  },
  {
    what: 'a start is not rolled back with its transition',
    invariants: ['Actors are started exactly once'],
    async plant() {
      const { prototype } = (await importExecutorModule('activation/outbox')).Outbox as typeof Outbox;
      const { addSent } = prototype;
      return patch(prototype, {
        addSent(this: Outbox, report) {
          if (report.operation.kind === 'start') this.report(report);
          else addSent.call(this, report);
        },
      });
    },
  },
];

function importExecutorModule(name: string): ReturnType<typeof importModule> {
  return importModule(moduleBeside(`../../../../../src/durable/executor/${name}`, import.meta.url).href);
}

/**
 * Loads `Sessions` the way a simulated host does, because a TypeScript loader may give this file a separate
 * copy.
 */
async function sessionsPrototype(): Promise<Sessions> {
  const url = moduleBeside('../../../../../src/durable/shard/delivery/sessions', import.meta.url);
  return ((await importModule(url.href)).Sessions as typeof Sessions).prototype;
}

export function patch<Target extends object>(prototype: Target, methods: Partial<Target>): Disposable {
  const originals = Object.keys(methods).map((name) => [name, Reflect.get(prototype, name)]);
  Object.assign(prototype, methods);
  return { [Symbol.dispose]: () => void Object.assign(prototype, Object.fromEntries(originals)) };
}
