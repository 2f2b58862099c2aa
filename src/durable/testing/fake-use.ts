import type { AnyActorRef } from 'xstate';
import { SynodError } from '../../../actors/support/errors.ts';
import { nearestName } from '../../../actors/support/wording.ts';
import { logicOf, parentOf } from '../../../actors/xstate/actors.ts';
import { stepOf } from '../executor/definitions/logic-kinds.ts';
import { functionOf } from '../logic/steps/definition.ts';

class FakeUnusedError extends SynodError {
  constructor(fake: string, step: string) {
    super(
      'SYNOD_FAKE_UNUSED',
      `the fake for the step '${fake}' was never used, while the step '${step}' of the same function ran its real code. If the fake is meant for that step, correct its name in \`provide\``,
    );
  }
}

function similarName(name: string, known: readonly string[]): string | undefined {
  // In a short name, two swapped letters are too large a distance.
  const lettersOf = (text: string): string => [...text].sort().join('');
  return nearestName(name, known) ?? known.find((other) => lettersOf(other) === lettersOf(name));
}

/** Finds misspelled fakes. `provide` cannot reject those of a function whose steps are known only once they run. */
export class FakeUse {
  /** The names of steps, by the identity of their function. */
  readonly #functions = new Map<object, Record<'fakes' | 'faked' | 'real', Set<string>>>();

  noteInvocation(child: AnyActorRef): void {
    const name = stepOf(child)?.name;
    if (name === undefined) return;
    const { identity, steps = {} } = functionOf(logicOf(parentOf(child)!))!;
    const names = this.#functions.get(identity) ?? { fakes: new Set(), faked: new Set(), real: new Set() };
    this.#functions.set(identity, names);
    for (const fake of Object.keys(steps)) names.fakes.add(fake);
    names[Object.hasOwn(steps, name) ? 'faked' : 'real'].add(name);
  }

  *warnings(): Generator<Error> {
    for (const { fakes, faked, real } of this.#functions.values())
      for (const fake of fakes) {
        const similar = faked.has(fake) || real.has(fake) ? undefined : similarName(fake, [...real]);
        if (similar !== undefined) yield new FakeUnusedError(fake, similar);
      }
  }
}
