import { expect } from 'chai';
import { seededRandom } from '../../../../../actors/core/world.ts';
import { isLong } from '../../../../long.ts';
import { hasTypicalSeeds, seeds } from '../../../../seeds.ts';
import { one } from '../side-by-side.ts';
import { DeployedActor } from './deployed-actor.ts';
import { type Design, Designer, type Invocation, moduleOf, type Observer, statesIn } from './random-edits.ts';

const SEEDS = isLong ? 2000 : 150;
const uidOf = (name: unknown) => String(name).split('_')[0]!;

/** Records what the machine's actions reveal. The expectations derive from this and the design alone. */
class Log implements Observer {
  /** The entry time of each active state. */
  readonly active = new Map<string, number>();
  /** What has happened since the state was last entered. */
  readonly firedMs = new Map<string, number[]>();
  readonly outputs = new Map<string, string[]>();
  readonly #actor: DeployedActor;
  readonly #design: Design;

  constructor(actor: DeployedActor, design: Design) {
    this.#actor = actor;
    this.#design = design;
  }

  entered(uid: string): void {
    this.active.set(uid, this.#actor.clock.now());
    const state = statesIn(this.#design.root).find((candidate) => candidate.uid === uid);
    for (const delay of state?.delays ?? []) this.firedMs.delete(delay.uid);
    for (const invocation of state?.invocations ?? []) this.outputs.delete(invocation.uid);
  }

  exited(uid: string): void {
    this.active.delete(uid);
  }

  fired(uid: string): void {
    this.firedMs.set(uid, [...(this.firedMs.get(uid) ?? []), this.#actor.clock.now()]);
  }

  received(uid: string, output: unknown): void {
    this.outputs.set(uid, [...(this.outputs.get(uid) ?? []), uidOf(output)]);
  }
}

/** Returns whether a state has new logic in place of other logic, with the same name or only other source text. */
function isReplacedInPlace(first: Design, second: Design): boolean {
  const shapeOf = ({ form, isShared, hasNamedHandler }: Invocation) =>
    hasNamedHandler || form === 'id' || (form === 'named' && !isShared) ? undefined : form;
  const sharesName = ({ form, isShared }: Invocation) => isShared && form !== 'inline';
  return statesIn(first.root).some(({ uid, invocations }) => {
    const now = statesIn(second.root).find((state) => state.uid === uid)?.invocations ?? [];
    const removed = invocations.filter((old) => !now.some((other) => other.uid === old.uid));
    const added = now.filter((other) => !invocations.some((old) => other.uid === old.uid));
    const isOnlyShared = (item: Invocation, all: readonly Invocation[]) =>
      sharesName(item) && all.filter(sharesName).length === 1;
    return removed.some((old) =>
      added.some(
        (other) =>
          (shapeOf(old) !== undefined && shapeOf(old) === shapeOf(other)) ||
          (isOnlyShared(old, invocations) &&
            isOnlyShared(other, now) &&
            (old.form !== 'id' || other.form !== 'id')),
      ),
    );
  });
}

/** Deploys random edits to an actor in a random state. Returns whether the actor continued. */
async function deployRandomEdits(seed: number, trace: string[]): Promise<boolean> {
  const random = seededRandom(seed);
  const designer = new Designer(random);
  const first = designer.design();
  const actor = new DeployedActor();
  const log = new Log(actor, first);
  const path = first.isChild ? ['child'] : [];
  actor.start(moduleOf(first, actor, log));
  const remembered = new Map<string, string[]>();
  for (let step = random.integer(0, 5); step > 0; step--) {
    await actor.resolve(() => random.next() < 0.3);
    await actor.pass(random.integer(0, 2000));
    for (const state of statesIn(first.root))
      if (log.active.has(state.uid))
        remembered.set(
          state.uid,
          statesIn(state).flatMap(({ uid }) => (log.active.has(uid) ? uid : [])),
        );
    if (random.next() < 0.7) actor.send(one(statesIn(first.root), random).uid, path);
    else expect(actor.deploy(moduleOf(first, actor, log)).changes).to.deep.equal([]);
  }
  await actor.pass(random.integer(0, 3000));
  // These results are in the mailbox during the deploy.
  await actor.resolve(() => random.next() < 0.3);

  const keys = new Map(actor.live.map(({ name, key }) => [uidOf(name), key]));
  const usedKeys = actor.calls.splice(0).map(({ key }) => key);
  const [fired, finished] = [new Set(log.firedMs.keys()), new Set(log.outputs.keys())];
  const wasActive = new Set(log.active.keys());
  const { design: second, edits } = designer.edit(first, wasActive);
  trace.push(...edits);
  actor.stop();
  log.firedMs.clear();
  log.outputs.clear();
  actor.clock.skipTo(actor.clock.now() + random.integer(0, 1000));
  const deployMs = actor.clock.now();
  let design = second;
  try {
    actor.deploy(moduleOf(second, actor, log));
  } catch (error) {
    trace.push(String(error));
    // Each of these edits changes two things, or needs a migration.
    const isHard = /rename |State|And|InvocationForm/.test(edits.join());
    const count = edits.filter((edit) => edit !== 'minify').length;
    // Without an `id`, a compiled `input` looks like that of other work.
    const mayBeOtherWork = edits.includes('compile') && /unclear whether .* `id: '\d+\./.test(String(error));
    expect(
      isHard || mayBeOtherWork || count > 1,
      'a single edit or a build must not strand an actor',
    ).to.equal(true);
    expect([actor.calls, [...log.active.keys()]]).to.deep.equal([[], [...wasActive]]);
    design = first;
    expect(actor.deploy(moduleOf(first, actor, log)).changes).to.deep.equal([]);
  }
  // What was reconciled must survive a restart, and must not be reconciled again.
  if (random.next() < 0.5) expect(actor.deploy(moduleOf(design, actor, log)).changes).to.deep.equal([]);

  // A replacement in the same position is indistinguishable from another build of the invocation.
  if (design === second && isReplacedInPlace(first, second)) return true;

  const active = statesIn(design.root).filter(({ uid }) => log.active.has(uid));
  for (const uid of wasActive) expect(active.map((state) => state.uid)).to.include(uid);
  for (const { isParallel, states } of active)
    expect(states.filter((state) => active.includes(state))).to.have.length(
      isParallel ? states.length : Math.min(1, states.length),
    );
  const invocations = active.flatMap((state) => state.invocations).filter(({ uid }) => !finished.has(uid));
  for (const { name, key, input } of actor.calls) {
    expect(invocations.map(({ uid }) => uid)).to.include(uidOf(name));
    if (input !== undefined) expect(input, name).to.equal(uidOf(name));
    if (keys.has(uidOf(name))) expect(key, name).to.equal(keys.get(uidOf(name)));
    else expect(usedKeys, name).not.to.include(key);
  }
  await actor.pass(10_000);
  await actor.resolve();
  await actor.pass();
  expect(Object.fromEntries(log.outputs)).to.deep.equal(
    Object.fromEntries(invocations.map(({ uid }) => [uid, [uid]])),
  );
  const due = active.flatMap(({ uid: state, delays }) =>
    delays
      .filter(({ uid }) => !fired.has(uid))
      .map(({ uid, ms }) => [uid, [Math.max(deployMs, log.active.get(state)! + ms)]]),
  );
  expect(Object.fromEntries(log.firedMs)).to.deep.equal(Object.fromEntries(due));

  const left = statesIn(design.root).find(
    ({ uid, hasHistory }) => hasHistory && remembered.has(uid) && !log.active.has(uid),
  );
  if (left !== undefined) {
    actor.send(`${left.uid} last`, path);
    expect([...log.active.keys()]).to.include.members(remembered.get(left.uid)!);
  }
  return design === second;
}

describe('random edits to generated machines', () => {
  it('continues each actor as the new machine says, or reports it and leaves it unharmed', async () => {
    let continued = 0;
    for (const seed of seeds(SEEDS)) {
      const trace: string[] = [];
      try {
        if (await deployRandomEdits(seed, trace)) continued++;
      } catch (error) {
        (error as Error).message = `seed ${seed} (${trace.join(', ')}): ${(error as Error).message}`;
        throw error;
      }
    }
    if (hasTypicalSeeds) expect(continued / SEEDS).to.be.within(0.75, 0.99);
  });
});
