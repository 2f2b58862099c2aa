import { EqualWarnings } from '../../support/equal-warnings.ts';
import { ActorFailedError } from './errors.ts';
import { describeActor } from './outcomes.ts';

/** Returns a function that emits process warnings for the failures of actors. This is the default for `onActorFailed`. */
export function failureWarner(): (
  actor: { readonly machine: string; readonly id: string },
  error: unknown,
) => void {
  const warnings = new EqualWarnings();
  return ({ machine, id }, error) => {
    const { message } = new ActorFailedError(machine, error);
    // Many errors name their actor.
    const ownId = new RegExp(`(?<![\\w-])${RegExp.escape(id)}(?![\\w-])`, 'g');
    warnings.emit(message.replace(ownId, '*'), new ActorFailedError(describeActor([machine, id]), error));
  };
}
