import { EqualWarnings } from '../../support/equal-warnings.ts';
import { ActorFailedError } from './errors.ts';
import { describeActor } from './outcomes.ts';

/** Emits process warnings for the failures of actors. This is the default for `onActorFailed`. */
export class FailureWarnings {
  readonly #warnings = new EqualWarnings();

  readonly emit = (
    { machine, id }: { readonly machine: string; readonly id: string },
    error: unknown,
  ): void => {
    const { message } = new ActorFailedError(machine, error);
    // Many errors name their actor.
    const ownId = new RegExp(`(?<![\\w-])${id.replace(/[^\w]/g, '\\$&')}(?![\\w-])`, 'g');
    this.#warnings.emit(
      message.replace(ownId, '*'),
      new ActorFailedError(describeActor([machine, id]), error),
    );
  };

  /** Reports how many equal failures have not been printed. */
  flush(): void {
    this.#warnings.flush();
  }
}
