import { UserData } from '../../../../../src/durable/data/user-data.ts';
import type { Outbox } from '../../../../../src/durable/executor/activation/outbox.ts';
import type { DeployedVersions } from '../../../../../src/durable/executor/definitions/deployed-versions.ts';
import type { Plan } from '../../../../../src/durable/executor/reconcile/plan.ts';
import type { Runner } from '../../../../../src/durable/shard/lifecycle/runner.ts';
import { CHANGED_DELAY_MS, CONFIG } from '../../../../../src/protocols/durable/deploys/member-machine.ts';
import { type ActorBug, patch } from './actor-bugs.ts';
import { prototypeOf } from './retry-bugs.ts';

const settings = { deploys: true, retries: false, addressing: false, mode: 'durable' };
const versionsPrototype = () =>
  prototypeOf<DeployedVersions>('executor/definitions/deployed-versions', 'DeployedVersions');

export const DEPLOY_BUGS: readonly ActorBug[] = [
  {
    what: 'a migration runs on every load',
    invariants: ['A migration applies exactly once'],
    settings,
    plant: async () => patch(await versionsPrototype(), { ageOf: () => 'older' }),
  },
  {
    what: 'a stranded actor drops its mailbox',
    invariants: ['Stranded actors lose nothing'],
    settings: { ...settings, idleMs: 1, inMemoryMax: 1 },
    async plant() {
      const prototype = await prototypeOf<Runner>('shard/lifecycle/runner', 'Runner');
      const { rejectWaiting } = prototype;
      return patch(prototype, {
        rejectWaiting(this: Runner, actor) {
          rejectWaiting.call(this, actor);
          while (actor.mailbox.length > 0) this.complete(actor, null);
        },
      });
    },
  },
  {
    what: 'a changed delay counts from the load',
    invariants: ['A changed delay counts from the entry'],
    settings,
    async plant() {
      const prototype = await prototypeOf<Plan>('executor/reconcile/plan', 'Plan');
      const { replaceTimers } = prototype;
      return patch(prototype, {
        replaceTimers(this: Plan, removed, added) {
          const dueMs = this.nowMs + CHANGED_DELAY_MS;
          replaceTimers.call(
            this,
            removed,
            added.map((timer) => ({ ...timer, dueMs })),
          );
        },
      });
    },
  },
  {
    what: 'the stored fingerprint contains the config',
    invariants: ['The config stays in its process'],
    settings,
    async plant() {
      const prototype = await versionsPrototype();
      const { resume } = prototype;
      return patch(prototype, {
        resume(this: DeployedVersions, histories) {
          return resume
            .call(this, histories)
            .map((summary) => ({ ...summary, fingerprint: summary.fingerprint + CONFIG.token }));
        },
      });
    },
  },
  {
    what: 'the error of a stranded actor, which is sent but not stored, contains the config',
    invariants: ['The config stays in its process'],
    settings,
    async plant() {
      const prototype = await prototypeOf<Outbox>('executor/activation/outbox', 'Outbox');
      const data = new UserData({ codecs: undefined, outgoing: { sent() {} } });
      const { report } = prototype;
      return patch(prototype, {
        report(this: Outbox, original) {
          const isUnreadable = original.kind === 'unreadable';
          report.call(
            this,
            isUnreadable
              ? {
                  ...original,
                  error: data.packThrown(
                    Object.assign(new Error(CONFIG.token), { code: 'SYNOD_ACTOR_UNREADABLE' }),
                  ),
                }
              : original,
          );
        },
      });
    },
  },
];
