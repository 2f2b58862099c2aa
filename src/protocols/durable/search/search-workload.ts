import { pause } from '../../../../actors/core/world.ts';
import type { ActorOperations } from '../../../durable/operating/types.ts';
import type { Actors } from '../../../durable/references/actors.ts';
import { pick } from '../../../tools/simulation/pick.ts';
import { assertInvariants } from '../invariants/invariant.ts';
import { searchesAreComplete } from '../invariants/stored-actors.ts';
import { ignoring, NO_TIMEOUT, OptionalWorkload } from '../optional-workload.ts';
import type { label } from './label-machine.ts';

type SearchClient = Pick<Actors<{ readonly label: typeof label }>, 'start' | 'get'> &
  Pick<ActorOperations, 'list'>;

const COLORS = ['red', 'green', 'blue'];
/** The workload never calls these actors again, so only reindexing can update their attributes. */
const IDLE = ['idle-0', 'idle-1', 'idle-2', 'idle-3', 'done'];
const BUSY = ['busy-0', 'busy-1', 'busy-2'];
const PAUSE_MS_MAX = 150;

/** Changes, deletes and searches actors while deploys change their attributes function and roll it back. */
export class SearchWorkload extends OptionalWorkload<SearchClient> {
  readonly counts = { searches: 0, searchesDuringDeploys: 0 };
  /** The colors of each actor after its last call. */
  readonly #colors = new Map<string, readonly string[]>();

  async start(): Promise<void> {
    await Promise.all([...IDLE, ...BUSY].map((id) => this.#start(id)));
    await this.client.get('label', 'done').ask({ type: 'finish' }, NO_TIMEOUT);
  }

  async run(): Promise<void> {
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      for (; !this.isStopped; await pause(this.clock, this.random.integer(0, PAUSE_MS_MAX))) await work();
    };
    await Promise.all([repeat(() => this.#change(pick(this.random, BUSY))), repeat(() => this.#search())]);
  }

  /** @throws Violation if a search under the last release has a wrong result. */
  async check(): Promise<void> {
    for (const color of COLORS) {
      const expected = this.#idsWith(color, [...IDLE, ...BUSY]);
      assertInvariants([searchesAreComplete], { found: await this.#find(color), expected });
    }
  }

  async #start(id: string): Promise<void> {
    const actor = await this.client.start('label', { id, input: this.#paint(id), ...NO_TIMEOUT });
    await actor.getSnapshot(NO_TIMEOUT);
  }

  async #change(id: string): Promise<void> {
    const actor = this.client.get('label', id);
    const choice = this.random.next();
    if (choice < 0.85) {
      await actor.ask(choice < 0.25 ? { type: 'toggle' } : { type: 'paint', ...this.#paint(id) }, NO_TIMEOUT);
    } else {
      await actor.delete(NO_TIMEOUT);
      await this.#start(id);
    }
  }

  async #search(): Promise<void> {
    const color = pick(this.random, COLORS);
    const found = await this.#find(pick(this.random, [color, color.toUpperCase()])).catch(
      ignoring('SYNOD_INDEX_NOT_READY'),
    );
    this.counts[found === undefined ? 'searchesDuringDeploys' : 'searches'] += 1;
    // The deployed function may use the other case.
    if (found === undefined || found.length === 0) return;
    const idle = found.filter((id) => IDLE.includes(id));
    assertInvariants([searchesAreComplete], { found: idle, expected: this.#idsWith(color, IDLE) });
  }

  async #find(color: string): Promise<string[]> {
    const ids: string[] = [];
    for await (const { id } of this.client.list({ machine: 'label', attributes: { color } }, NO_TIMEOUT))
      ids.push(id);
    return ids;
  }

  #paint(id: string): { readonly colors: readonly string[] } {
    const colors = COLORS.filter(() => this.random.next() < 0.6);
    this.#colors.set(id, colors);
    return { colors };
  }

  #idsWith(color: string, ids: readonly string[]): string[] {
    return ids.filter((id) => this.#colors.get(id)!.includes(color));
  }
}
