import type { AnyActorRef } from 'xstate';
import { SynodError } from '../../../actors/support/errors.ts';
import { nearestName } from '../../../actors/support/wording.ts';
import { logicOf, parentOf } from '../../../actors/xstate/actors.ts';
import { stepOf } from '../executor/definitions/logic-kinds.ts';
import { functionOf, type StepsDefinition } from '../logic/steps/definition.ts';

class FakeUnusedError extends SynodError {
  constructor(fake: string, step: string) {
    super(
      'SYNOD_FAKE_UNUSED',
      `the step '${step}' was not run, because it has no fake, and the unused fake '${fake}' has a similar name. Correct that name in \`provide\`. If '${fake}' is another step, provide a fake for '${step}' too`,
    );
  }
}

function isSimilar(fake: string, step: string): boolean {
  // Numbered steps, such as `step1` and `step2`, are no misspellings of each other.
  const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, '0');
  if (withoutNumbers(fake) === withoutNumbers(step)) return false;
  // In a short name, two swapped letters are too large a distance.
  const lettersOf = (text: string): string => [...text].sort().join('');
  return nearestName(fake, [step]) !== undefined || lettersOf(fake) === lettersOf(step);
}

/** Returns whether the source of a function passes a name as the first of several arguments, as `step` takes it. */
function namesStep({ run }: StepsDefinition, name: string): boolean {
  return new RegExp(`\\(\\s*(['"\`])${RegExp.escape(name)}\\1\\s*,`).test(String(run));
}

/** Finds misspelled fakes. `provide` cannot reject those of a function whose steps are known only once they run. */
export class FakeUse {
  /** The names of the steps that have started, by the identity of their function. */
  readonly #started = new Map<object, Set<string>>();

  /** Fails the actor if a step is about to run its real code, although a fake seems to be meant for it. */
  noteInvocation(child: AnyActorRef): void {
    const step = stepOf(child);
    if (step?.name === undefined) return;
    const { name } = step;
    const definition = functionOf(logicOf(parentOf(child)!))!;
    const { identity, steps = {} } = definition;
    const started = this.#started.get(identity) ?? new Set();
    this.#started.set(identity, started.add(name));
    if (Object.hasOwn(steps, name)) return;
    const misspelled = Object.keys(steps).find(
      (fake) => !started.has(fake) && isSimilar(fake, name) && !namesStep(definition, fake),
    );
    if (misspelled !== undefined) step.failActor(new FakeUnusedError(misspelled, name));
  }
}
