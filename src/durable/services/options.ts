import { callback, checkOption, type Rules } from '../../../actors/support/options.ts';
import type { ActorName } from '../client/actor-client.ts';
import { isPlainObject } from '../executor/module/config.ts';
import type { FailedAttempt } from '../logic/retry/attempt-host.ts';

/** The options that connect machines to the application. */
export interface ServiceOptions<Services = object> {
  /**
   * Objects and functions of this thread that steps can call, by name. A function receives them as `services`, and
   * `provide` in its second argument. Their methods become async, and arguments and results are copied. If a
   * method is called as a tagged template, the strings keep their `raw` property.
   *
   * Synod rejects a result that is a stream. However, if the method belongs to a stream and returns `this` for
   * chaining, as the methods of winston's loggers do, the call resolves with `undefined`.
   */
  readonly services?: Services | undefined;
  /**
   * Called with each failed attempt of a step or of `withRetry` that has run in this process. While about 10,000 calls
   * are waiting or unfinished, further reports are dropped with a warning. By default, nothing is reported.
   *
   * Timeouts are reported too, but a step that stops because it was cancelled is not. `error` is a copy with its stack and
   * cause, limited to 64 KiB. The waiting reports may use up to 16 MiB.
   */
  readonly onAttemptFailed?: ((actor: ActorName, error: unknown, attempt: FailedAttempt) => void) | undefined;
}

const SERVICE = {
  expected: 'an object or a function',
  accepts: (value: unknown) => Object(value) === value,
  isRequired: true,
};

export const SERVICE_RULES: Rules<ServiceOptions> = {
  services: {
    expected: 'a plain object with a property for each service',
    accepts: isPlainObject,
    checkInside(services: object, name: string): void {
      for (const [key, service] of Object.entries(services)) checkOption(SERVICE, service, `${name}.${key}`);
    },
  },
  onAttemptFailed: callback,
};
