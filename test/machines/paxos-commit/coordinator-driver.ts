import type { Address, Message } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import { LOWEST_BALLOT, type Pvalue } from '../../../machines/paxos/ballot.ts';
import type { CommanderInput } from '../../../machines/paxos/leader/commander.ts';
import type { ReservedIds } from '../../../machines/paxos/leader/scout.ts';
import { coordinator } from '../../../machines/paxos-commit/coordinator.ts';
import type { CoordinatorInput } from '../../../machines/paxos-commit/coordinator-context.ts';
import { PAXOS_COMMIT_DEFAULTS } from '../../../machines/paxos-commit/settings.ts';
import { encodeTransaction } from '../../../machines/two-phase-commit/transaction-bytes.ts';
import { RoleDriver, sent, spawned } from '../role-driver.ts';

export const CLIENT = 'clients/c';
const NONE_RESERVED: ReservedIds = { idsBelow: 0, areAllReserved: false };

/** The result of Paxos phase 1. */
interface Phase1Result {
  readonly accepted?: readonly Pvalue[];
  readonly floor?: number;
  readonly keptFrom?: number;
  readonly ids?: ReservedIds;
}

/**
 * Drives the coordinator of node 0 in a three-node cluster. Its random number generator always returns 0.5.
 */
export class CoordinatorDriver {
  readonly role: RoleDriver;
  #session = 0;
  #submitted = 0;

  constructor(overrides: Partial<CoordinatorInput> = {}) {
    this.role = new RoleDriver(coordinator, '0/coordinator', {
      node: '0',
      nodes: ['0', '1', '2'],
      participants: ['1', '2'],
      settings: PAXOS_COMMIT_DEFAULTS,
      random: { next: () => 0.5, integer: (min: number) => min },
      promised: LOWEST_BALLOT,
      floor: 1,
      isFirstLeader: true,
      ...overrides,
    } satisfies CoordinatorInput);
  }

  /** Delivers a message, and then any messages that the coordinator sends to itself. */
  receive(message: Message & Record<string, unknown>, from: Address): readonly Effect[] {
    const effects = this.role.receive(message, from);
    const toItself = sent(effects).filter(([to]) => to === this.role.address);
    return [...effects, ...toItself.flatMap(([to, { ...inner }]) => this.receive(inner, to))];
  }

  /** Makes the coordinator the leader: adopts its ballot, and reports every recovered slot as chosen. */
  lead(
    round: number,
    { accepted = [], floor = 1, keptFrom = floor, ids = NONE_RESERVED }: Phase1Result = {},
  ): readonly Effect[] {
    const output = {
      kind: 'adopted',
      ballot: { round, leader: '0' },
      accepted: new Map(accepted.map((pvalue) => [pvalue.slot, pvalue])),
      floor,
      keptFrom,
      ids,
    };
    const effects = [...this.receive({ type: 'done', output }, `0/scout/${round}.0`)];
    for (const { key, input } of spawned(effects, 'commander')) {
      const { slot } = (input as CommanderInput).pvalue;
      effects.push(
        ...this.receive({ type: 'done', output: { kind: 'decided', slot } }, `0/commander/${key}`),
      );
    }
    return effects;
  }

  /** Delivers a status response from each of the given followers. */
  receiveStatusFrom(...followers: readonly string[]): readonly Effect[] {
    return followers.flatMap((node) =>
      this.receive({ type: 'participantStatus', id: 0 }, `${node}/participant`),
    );
  }

  /** Submits a transaction that writes `key`, opening a new session if necessary. */
  commit(key: string): readonly Effect[] {
    if (this.#session === 0) {
      const [[, opened] = []] = sent(this.receive({ type: 'open', nonce: 'n' }, CLIENT), 'opened');
      this.#session = (opened as unknown as { session: number }).session;
    }
    this.#submitted += 1;
    const transactions = [encodeTransaction({ reads: [], conditions: [], writes: [[key, 'value']] })];
    const message = {
      type: 'commit',
      session: this.#session,
      first: this.#submitted,
      below: 1,
      transactions,
    };
    const effects = this.receive(message, CLIENT);
    const isOver = sent(effects, 'outcomes').some(([, outcomes]) => 'isOver' in outcomes);
    if (!isOver || !this.role.is('active')) return effects;
    this.#session = 0;
    this.#submitted = 0;
    return [...effects, ...this.commit(key)];
  }
}

/** Returns the outcomes that the effects send to clients. */
export function outcomesIn(effects: readonly Effect[]): unknown[] {
  return sent(effects, 'outcomes').flatMap(
    ([, message]) => (message as unknown as { outcomes: unknown[] }).outcomes,
  );
}
