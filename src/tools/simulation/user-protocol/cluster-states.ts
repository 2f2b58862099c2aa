import type { Envelope } from '../../../../actors/core/address.ts';
import { nodeOf, roleOf } from '../../../../actors/core/address.ts';
import { isClients } from '../../../../actors/core/host.ts';
import type { NodeState } from '../../../../actors/core/node.ts';
import type { KeepsDone } from '../../../../actors/core/world.ts';
import { checkOption, oneOf, optionsOf, required } from '../../../../actors/support/options.ts';
import type { ClientExchange, ClusterState, ProtocolDefinition, RoleActor } from './definition.ts';
import { BadProtocolError } from './mistakes.ts';

/** One state of a cluster, as the simulator or the model checker has it. */
export interface ClusterSource {
  isUp(node: string): boolean;
  /** For a node that is down, returns no actors, or those that a restart would give it. */
  actorsOf(node: string): NodeState['actors'];
  messages(): readonly Envelope[];
  responses(): readonly ClientExchange[];
}

const SELECTION = optionsOf<{ nodes?: 'up' }>({ nodes: oneOf(['up']) });

/** Builds what the properties of a protocol see, and notes where that may mislead them. */
export class ClusterStates {
  readonly #nodes: readonly string[];
  readonly #kept: readonly string[];
  readonly #roles = new Set<string>();
  /** The roles that a property has asked for. */
  readonly #asked = new Set<string>();
  /** The roles of which a finished actor was not kept. */
  readonly #dropped = new Set<string>();
  readonly #shownAsRestarted = new Set<string>();

  constructor({ keepsDone = [] }: Pick<ProtocolDefinition, 'keepsDone'>, nodes: readonly string[]) {
    this.#nodes = nodes;
    this.#kept = keepsDone;
  }

  /** Declares the roles of a node. */
  declare(roles: readonly string[]): void {
    for (const role of roles) this.#roles.add(role);
  }

  readonly keepsDone: KeepsDone = (role, isSpawned) => {
    const isKept = !isSpawned || this.#kept.includes(role);
    if (!isKept) this.#dropped.add(role);
    return isKept;
  };

  /** @throws BadProtocolError if `keepsDone` names an unknown role. */
  of(source: ClusterSource): ClusterState {
    const unknown = this.#kept.find((role) => !this.#roles.has(role));
    if (unknown !== undefined)
      throw new BadProtocolError(
        `keepsDone names "${unknown}", but the roles are ${[...this.#roles].join(', ')}`,
      );
    return {
      actors: <Context>(role: string, options?: { readonly nodes?: 'up' }): RoleActor<Context>[] => {
        // `roles.flatMap(actors)` passes an index.
        if (typeof options !== 'number') checkOption(SELECTION, options, 'options');
        return this.#actors(source, role, options?.nodes === 'up');
      },
      messages: () => source.messages().filter(({ from }) => !isClients(nodeOf(from))),
      responses: () => [...source.responses()],
    };
  }

  get notes(): string[] {
    const missed = [...this.#dropped].filter((role) => this.#asked.has(role));
    return [
      ...missed.map(
        (role) =>
          `actors('${role}') omitted spawned actors that had reached a final state. To see them, add '${role}' to keepsDone`,
      ),
      ...Array.from(
        this.#shownAsRestarted,
        (role) =>
          `actors('${role}') showed a node that was down as restarted. To omit such nodes, pass { nodes: 'up' }`,
      ),
    ];
  }

  #actors<Context>(source: ClusterSource, role: string, omitsDown: boolean): RoleActor<Context>[] {
    // An invariant about a misspelled role would always hold.
    if (!this.#roles.has(role)) checkOption(required(oneOf([...this.#roles])), role, 'role');
    this.#asked.add(role);
    const found: RoleActor<Context>[] = [];
    for (const node of this.#nodes) {
      const isDown = !source.isUp(node);
      if (isDown && omitsDown) continue;
      for (const { address, snapshot } of source.actorsOf(node)) {
        if (roleOf(address) !== role) continue;
        if (isDown) this.#shownAsRestarted.add(role);
        found.push({ node, address, value: snapshot.value, context: snapshot.context });
      }
    }
    return found;
  }
}
