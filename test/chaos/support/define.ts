import { isLong } from '../../long.ts';
import { useSeed } from '../../seeds.ts';
import { type ChaosSystem, type ChaosSystemOptions, chaos } from './chaos.ts';

/** Duration of a chaos run, in CI and in long runs. */
const DURATIONS_MS = { ci: 5_000, long: 60_000 };

/** Defines the chaos test of a system. */
export function itSurvivesChaos(
  create: (options: ChaosSystemOptions) => Promise<ChaosSystem>,
  { ci, long } = DURATIONS_MS,
): void {
  const durationMs = isLong ? long : ci;
  it(`keeps its guarantees during ${durationMs / 1000} s of node crashes and link faults`, async () => {
    const counts = await chaos(create, { seed: useSeed(), durationMs });
    if (isLong || process.env.SYNOD_VERBOSE !== undefined) console.log(counts);
  });
}
