import type { EventObject } from 'xstate';
import type { SynodError } from '../../../../actors/support/errors.ts';
import { UserData } from '../../data/user-data.ts';
import type { Outgoing } from '../../logic/remote-actor.ts';
import { functionOf } from '../../logic/steps/definition.ts';
import { type ActorKey, type ChildPath, machineOf } from '../../messages/addresses.ts';
import type { DeadLetterReason } from '../../messages/dead-letters.ts';
import type { SentReport } from '../../messages/executor-messages.ts';
import type { CallerSettings } from '../../settings.ts';
import type { Interception } from '../instance/interception.ts';
import type { UserCode } from '../module/machines-module.ts';
import type { ExecutorTracing } from '../monitoring/tracing/executor-tracing.ts';
import { checkActorKey, reportOfSent } from './conversions.ts';
import type { Outbox } from './outbox.ts';
import { traced } from './sent-reports.ts';

interface OutgoingEventsOptions {
  readonly code: Pick<UserCode, 'codecs' | 'machines' | 'redactor'>;
  readonly settings: CallerSettings;
  readonly outbox: Outbox;
  readonly tracing: ExecutorTracing;
  readonly interception: Interception | undefined;
  /** Offers an event to the detached attempts. Returns true if one of them has sent it, and reports it itself. */
  keepForDetached(report: SentReport): boolean;
}

/** Converts the events that the actors of an executor send into reports for the shard. */
export class OutgoingEvents implements Outgoing {
  /** Packs the events. The references that it unpacks send their events through this object. */
  readonly data: UserData;
  readonly #options: OutgoingEventsOptions;
  readonly #warn = (warning: SynodError): void => this.#options.outbox.warn(warning);

  constructor(options: OutgoingEventsOptions) {
    const { code, settings } = options;
    this.#options = options;
    this.data = new UserData({ codecs: code.codecs, redactor: code.redactor, settings, outgoing: this });
  }

  /**
   * Reports an outgoing event to the shard.
   * @throws TypeError if the value is not an event, since it would make the receiver fail.
   */
  sent(to: ActorKey, event: EventObject, path: ChildPath): void {
    if (typeof event?.type !== 'string')
      throw new TypeError(`an event for ${to.join('/')} must be an object with a \`type\``);
    const { code, outbox, interception, tracing, keepForDetached } = this.#options;
    const { sentInMacrostep } = outbox;
    const failSender = sentInMacrostep && ((error: Error) => sentInMacrostep.sender.failMacrostep(error));
    const isForFunction = functionOf(code.machines.get(machineOf(to))) !== undefined;
    const report = reportOfSent(to, event, path, this.data, isForFunction, this.#warn, failSender);
    if (sentInMacrostep !== undefined) {
      interception?.noteSent(sentInMacrostep.sender.key, to);
      outbox.addSent(report);
    } else if (report.operation.kind !== 'unwatch') {
      // Between macrosteps, an invocation stops only because its actor is unloaded. It resumes later and
      // needs its watch.
      const sent = traced(report, tracing.active);
      if (!keepForDetached(sent)) outbox.report(sent);
    }
  }

  /** Reports an event that the current macrostep has dropped. Has no effect between macrosteps. */
  dropped([machine, id]: ActorKey, path: ChildPath, event: EventObject, reason: DeadLetterReason): void {
    const operation = { kind: 'post', machine, id, data: this.data.tryPack(event)!, path } as const;
    this.#options.outbox.addSent({ kind: 'unsent', operation, reason });
  }

  checkKey(key: ActorKey): void {
    checkActorKey(key, this.#options.code.machines);
  }
}
