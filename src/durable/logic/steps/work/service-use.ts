import { types } from 'node:util';
import type { Scope } from '../../scope.ts';

/** Hands out the services for a function or for `provide`, and explains the errors that missing ones cause. Code may test for them, so reading one cannot throw. */
export class ServiceUse {
  readonly #services: unknown;
  #isRead = false;

  constructor(services: unknown) {
    this.#services = services;
  }

  read(): unknown {
    this.#isRead = true;
    return this.#services;
  }

  /** Returns a thrown value, whose message now has the probable cause if that is a missing service. */
  explain(error: unknown, { missingService }: Scope): unknown {
    if (!types.isNativeError(error) || error.name !== 'TypeError') return error;
    const { message, stack } = error;
    const hasNone = this.#isRead && this.#services === undefined;
    if (!hasNone && missingService === undefined) return error;
    if (!/(of|is) undefined|is not a function/.test(message) || message.includes('`services`')) return error;
    const cause = hasNone
      ? 'This system has no `services`'
      : `The \`services\` of this system lack '${missingService}'`;
    const explained = `${message.replace(/\.$/, '')}. ${cause}. If the code needs that, pass it in this option of createActorSystem or createTestSystem (docs/actors/services.md)`;
    Reflect.set(
      error,
      'stack',
      stack?.replace(message, () => explained),
    );
    Reflect.set(error, 'message', explained);
    return error;
  }
}
