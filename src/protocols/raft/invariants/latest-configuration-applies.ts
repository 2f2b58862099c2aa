import type { Log } from '../../../../machines/raft/log.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { type LogHistory, nameOf } from '../log-history.ts';

const NAME = 'the latest configuration applies';

/**
 * Checks that a server uses the latest configuration in its log, whether or not it is committed (Raft thesis,
 * section 4.1).
 */
export function checkLatestConfiguration(
  node: string,
  { base, entries, configurations }: Log,
  history: LogHistory,
): void {
  const [first, ...later] = configurations;
  const logged: (typeof later)[number][] = [];
  entries.forEach(({ configuration }, offset) => {
    if (configuration !== undefined) logged.push({ index: base.index + 1 + offset, configuration });
  });
  const show = (known: typeof logged) => (known.length === 0 ? '[]' : JSON.stringify(known));
  if (show(later) !== show(logged))
    throw new Violation(
      NAME,
      `${node} uses the configurations ${show(later)}, but its log has ${show(logged)}`,
    );
  const known = history.configurationAt(base);
  if (
    known !== undefined &&
    first?.configuration !== known &&
    show([first!]) !== show([{ ...first!, configuration: known }])
  )
    throw new Violation(
      NAME,
      `${node} starts from ${show([first!])}, but the configuration at ${nameOf(base)} is ${JSON.stringify(known)}`,
    );
}
