import { types } from 'node:util';
import { type Scope, scope } from '../../scope.ts';
import { MissingServiceError } from '../../services.ts';

const CAUSES_MAX = 8;

/**
 * Hands out the services for a function or for `provide`, and recognizes the errors that missing ones cause. Code may test
 * for an optional service, so reading one cannot throw.
 */
export class ServiceUse {
  /** The scope of the function's body or of `provide`, which may look up a service that a step or a promise calls. */
  owner: Scope = {};
  readonly #services: unknown;
  #isRead = false;

  constructor(services: unknown) {
    this.#services = services;
  }

  get isRead(): boolean {
    return this.#isRead;
  }

  read(): unknown {
    this.#isRead = true;
    return this.#services;
  }

  /** Returns the services for `provide`, which gets an object even if the system has none. */
  readForProvide(): object {
    return notingMisses(this.read() ?? {}, this.owner);
  }

  /** Returns a `MissingServiceError` if a missing service is the probable cause of a thrown value, and otherwise that value. */
  explain(thrown: unknown, { missingService = this.owner.missingService }: Scope): unknown {
    const hasNone = this.#isRead && this.#services === undefined;
    if (!hasNone && missingService === undefined) return thrown;
    const symptom = useOfUndefinedIn(thrown);
    if (symptom === undefined) return thrown;
    const problem = hasNone
      ? 'This system has no `services`'
      : `The \`services\` of this system lack '${missingService}'`;
    return new MissingServiceError(`${symptom.message.replace(/\.$/, '')}. ${problem}`, thrown);
  }

  /**
   * Calls the code of an invoked promise or of an attempt, in its scope. If a service that the code or `provide` has looked
   * up in vain makes it throw, the actor fails, and the returned promise stays pending.
   */
  async guard(code: () => unknown): Promise<unknown> {
    const store = scope.getStore() ?? {};
    try {
      return await code();
    } catch (thrown) {
      const hasMissed = (store.missingService ?? this.owner.missingService) !== undefined;
      const error = hasMissed ? this.explain(thrown, store) : thrown;
      if (error instanceof MissingServiceError && store.failActor?.(error)) return new Promise(() => {});
      throw thrown;
    }
  }
}

/**
 * Sets `Scope.missingService` when code looks up a service that does not exist.
 * @param outside Stands in for code that works for no actor.
 */
export function notingMisses(services: object, outside?: Scope): object {
  return new Proxy(services, {
    get(target, key) {
      const store = key in target ? undefined : (scope.getStore() ?? outside);
      if (store !== undefined && typeof key === 'string' && key !== 'then') store.missingService = key;
      return Reflect.get(target, key);
    },
  });
}

/** Returns the `TypeError` for a use of `undefined` that was thrown, or that other errors wrap. */
function useOfUndefinedIn(thrown: unknown): Error | undefined {
  let error = thrown;
  for (let depth = 0; depth <= CAUSES_MAX && types.isNativeError(error); depth++) {
    if (error instanceof MissingServiceError) return undefined;
    if (error.name === 'TypeError' && /(of|is) undefined|is not a function/.test(error.message)) return error;
    error = error.cause;
  }
  return undefined;
}
