import type { Random } from '../../../../actors/core/world.ts';
import { derivedRandom } from '../../../../actors/hosts/simulated/seed.ts';
import type { Breaks } from '../breaks.ts';
import type { ClusterModel } from '../cluster-model.ts';
import { type Finding, WORK } from '../search/search.ts';
import { nextTimerMsOf, type WorldState } from '../world-state.ts';
import { Archive } from './archive.ts';
import { TEMPERAMENTS, type Temperament } from './temperaments.ts';
import { startOf, walk } from './walk.ts';
import { Effects, type Position, type Terrain } from './weights.ts';

/** The extent of the random walks of an exploration. */
export interface Walked {
  /** The number of walks. */
  readonly count: number;
  /** The number of events in all walks. */
  readonly events: number;
  /** Whether a walk has found the violation. */
  readonly hasFound: boolean;
}

export interface WalksOptions extends Pick<Terrain, 'bounds' | 'faults'> {
  readonly seed: number;
  /** Creates a model that only the walks use, so that what they reach beyond the bounds does not count for a search. */
  createModel(): Promise<ClusterModel>;
}

interface Family {
  readonly temperament: Temperament;
  readonly archive: Archive<Position>;
  readonly share: number;
  /** Its work so far, in which repetitions count more. */
  cost: number;
  /** The number of its walks since the last new state. */
  repetitions: number;
}

/** In the unit of a search's work, which is one of its events. */
const WORK_PER_EVENT = 12;
/** Once this many walks of a family in a row have reached no new state, its work counts `cost` times. */
const REPETITION = { walks: 300, cost: 30 };
/** The walks are exhausted once this many in a row have reached no new cell. */
const FRUITLESS_MAX = 2000;
/** The walks start over in a new model at either of these sizes, which bounds their memory. */
const EPOCH = { nodeStates: 60_000, events: 2_000_000 };
const CELLS_MIN = 20;

/** Takes random walks, with no bounds on timers and faults. They depend only on the seed. */
export class Walks {
  /** The first violation, and the model in which it was found. */
  found: (Finding & { readonly model: ClusterModel }) | undefined;
  #count = 0;
  #events = 0;
  #work = 0;
  readonly #options: WalksOptions;
  readonly #random: Random;
  #epoch: Epoch | undefined;
  #fruitless = 0;

  constructor(options: WalksOptions) {
    this.#options = options;
    this.#random = derivedRandom(options.seed, 'walks');
  }

  get extent(): Walked {
    return { count: this.#count, events: this.#events, hasFound: this.found !== undefined };
  }

  /** Walks until a violation is found, the walks are exhausted, or their total work has reached `workMax`. */
  async run(breaks: Breaks, workMax: number = Number.POSITIVE_INFINITY): Promise<void> {
    while (this.found === undefined && this.#fruitless < FRUITLESS_MAX && this.#work < workMax) {
      await this.#walkOnce();
      if (breaks.isDue) await breaks.take();
    }
  }

  /** Takes one walk, with the temperament that has had the least of its share. */
  async #walkOnce(): Promise<void> {
    const epoch = await this.#currentEpoch();
    const { terrain, families, seen } = epoch;
    const family = families.reduce((one, other) => (other.cost < one.cost ? other : one));
    const { temperament, archive } = family;
    const { steps } = terrain.model.nodes;
    const { size } = archive;
    const isBranch = size >= CELLS_MIN && this.#random.next() < temperament.branches;
    const cells = new Set<string>();
    let events = 0;
    let isNew = false;
    const start = isBranch ? archive.choose() : startOf(terrain);
    const finding = await walk(terrain, temperament.draw(this.#random), start, (position, before) => {
      events += 1;
      if (position.changedNode === -1 && position.state.clients === before.clients) return;
      if (seen.size < seen.add(hashOf(position.state)).size) isNew = true;
      const cell = temperament.cellOf(position.state, before);
      if (cells.size < cells.add(cell).size) archive.add(cell, position);
    });
    const work = WORK_PER_EVENT * (events + 1) + WORK.perNodeStep * (terrain.model.nodes.steps - steps);
    family.repetitions = isNew ? 0 : family.repetitions + 1;
    family.cost += (family.repetitions < REPETITION.walks ? work : work * REPETITION.cost) / family.share;
    epoch.events += events;
    this.found = finding && { ...finding, model: terrain.model };
    this.#count += 1;
    this.#events += events;
    this.#work += work;
    this.#fruitless = archive.size > size ? 0 : this.#fruitless + 1;
  }

  async #currentEpoch(): Promise<Epoch> {
    const epoch = this.#epoch;
    if (epoch && epoch.terrain.model.nodes.size < EPOCH.nodeStates && epoch.events < EPOCH.events)
      return epoch;
    const { bounds, faults, createModel } = this.#options;
    const random = this.#random;
    const model = await createModel();
    const hasTimers = Number.isFinite(nextTimerMsOf(model.start));
    this.#epoch = {
      terrain: { model, bounds, faults, effects: new Effects(), random },
      families: TEMPERAMENTS.map((temperament) => ({
        temperament,
        archive: new Archive(random),
        share: (hasTimers ? undefined : temperament.shareWithoutTimers) ?? temperament.share,
        cost: 0,
        repetitions: 0,
      })),
      seen: new Set(),
      events: 0,
    };
    return this.#epoch;
  }
}

/** The walks in one model. */
interface Epoch {
  readonly terrain: Terrain;
  readonly families: readonly Family[];
  /** See {@link hashOf}. */
  readonly seen: Set<number>;
  events: number;
}

/** Hashes the states of the nodes and the clients. A collision only makes one walk seem repetitive. */
function hashOf({ nodes, clients }: WorldState): number {
  return nodes.reduce((hash, { number }) => Math.imul(hash, 0x9e3779b1) + number, clients.number) >> 0;
}
