import { type Scope, scope } from '../../scope.ts';
import { MissingServiceError } from '../../services.ts';
import { namesOfUndefined, usesOfUndefinedIn } from './undefined-uses.ts';

const HINT =
  'If the code needs that, pass it in this option of createActorSystem or createTestSystem (docs/actors/services.md)';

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

  /**
   * Returns a `MissingServiceError` if the code has thrown because it used a missing service, and otherwise the thrown value.
   * A lookup alone proves nothing, because the service may be optional.
   */
  explain(thrown: unknown, { missingServices }: Scope): unknown {
    const hasNone = this.#isRead && this.#services === undefined;
    const missing = new Set([...(missingServices ?? []), ...(this.owner.missingServices ?? [])]);
    if (hasNone) missing.add('services');
    if (missing.size === 0 || thrown instanceof MissingServiceError) return thrown;
    const problemWith = (names: Iterable<string>): string =>
      hasNone
        ? 'This system has no `services`'
        : `The \`services\` of this system lack '${[...names].join("', '")}'`;
    const symptoms = usesOfUndefinedIn(thrown).filter(({ message }) => !message.includes(HINT));
    for (const symptom of symptoms) {
      const name = namesOfUndefined(symptom).find((name) => missing.has(name));
      if (name !== undefined) return new MissingServiceError(extended(symptom, problemWith([name])), thrown);
    }
    // The code may know the service by another name.
    for (const symptom of symptoms) if (symptom === thrown) addHint(symptom, problemWith(missing));
    return thrown;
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
      const hasMissed = (store.missingServices ?? this.owner.missingServices) !== undefined;
      const error = hasMissed ? this.explain(thrown, store) : thrown;
      if (error instanceof MissingServiceError && store.failActor?.(error)) return new Promise(() => {});
      throw thrown;
    }
  }
}

/**
 * Adds to `Scope.missingServices` when code looks up a service that does not exist.
 * @param outside Stands in for code that works for no actor.
 */
export function notingMisses(services: object, outside?: Scope): object {
  return new Proxy(services, {
    get(target, key) {
      const store = key in target ? undefined : (scope.getStore() ?? outside);
      if (store !== undefined && typeof key === 'string' && key !== 'then') {
        store.missingServices ??= new Set();
        store.missingServices.add(key);
      }
      return Reflect.get(target, key);
    },
  });
}

function extended({ message }: Error, sentence: string): string {
  return `${message.replace(/\.$/, '')}. ${sentence}`;
}

function addHint(error: Error, problem: string): void {
  const { message, stack } = error;
  const hinted = extended(error, `${problem}. ${HINT}`);
  Reflect.set(
    error,
    'stack',
    stack?.replace(message, () => hinted),
  );
  Reflect.set(error, 'message', hinted);
}
