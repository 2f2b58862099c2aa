import type { AnyStateMachine } from 'xstate';
import { type Address, type Envelope, type Message, nodeOf } from '../../../actors/core/address.ts';
import type { Effect } from '../../../actors/core/effects.ts';
import { MemoryJournal } from '../../../actors/storage/memory-journal.ts';
import { acceptor } from '../../../machines/paxos/acceptor/acceptor.ts';
import type { AcceptorInput } from '../../../machines/paxos/acceptor/acceptor-context.ts';
import { loadAcceptorRecords } from '../../../machines/paxos/acceptor/acceptor-records.ts';
import { type Ballot, ballotAbove, highestBallot } from '../../../machines/paxos/ballot.ts';
import {
  type CommanderInput,
  type CommanderOutcome,
  commander,
} from '../../../machines/paxos/leader/commander.ts';
import { type ScoutInput, type ScoutOutcome, scout } from '../../../machines/paxos/leader/scout.ts';
import { persisted, RoleDriver, sent } from '../role-driver.ts';
import { batch, settings } from './values.ts';

/** A deliberately injected bug. */
export interface StageBug {
  readonly acceptor?: AnyStateMachine;
  /** Overrides the ballot that a leader regards as the highest it may have used before the recovery. */
  readonly recalled?: (node: string, ballot: Ballot) => Ballot;
}

interface NodeState {
  readonly acceptor: RoleDriver;
  readonly journal: MemoryJournal;
  /** The highest ballot that this incarnation's leader has seen. */
  seen: Ballot;
  readonly proposers: Map<Address, RoleDriver>;
}

const SETTINGS = settings();
const SLOT = 1;

/**
 * Runs the acceptors, scouts and commanders for one slot, without a network or clocks. A message between
 * nodes arrives only when the test delivers it. Writes are on disk at the end of the macrostep, and messages
 * within a node are delivered in the same macrostep.
 */
export class Stage {
  readonly nodes: readonly string[];
  /** The messages in flight between nodes, oldest first. */
  readonly inFlight: Envelope[] = [];
  /**
   * Each decided batch, with the last commander that decided it. More than one batch is a safety violation.
   */
  readonly decided = new Map<string, Address>();
  readonly #bug: StageBug;
  readonly #states = new Map<string, NodeState>();
  #values = 0;
  #starts = 0;

  /** Starts `nodes` nodes, named a, b, c and so on. */
  constructor(nodes: number, bug: StageBug = {}) {
    this.#bug = bug;
    this.nodes = Array.from({ length: nodes }, (_, nodeState) => String.fromCharCode(97 + nodeState));
    for (const node of this.nodes) this.#start(node, new MemoryJournal(), false);
  }

  hasLostJournal(node: string): boolean {
    return this.#stateOf(node).acceptor.is('lostJournal');
  }

  /** Restarts the node with its journal. */
  restart(node: string): void {
    this.#start(node, this.#stateOf(node).journal, false);
  }

  /** Restarts the node without its journal. */
  forget(node: string): void {
    this.#start(node, new MemoryJournal(), true);
  }

  /** Advances the node's time by `retryMs`, so that it resends its unanswered requests. */
  wait(node: string): void {
    const { acceptor: acceptorRole, proposers } = this.#stateOf(node);
    for (const role of [acceptorRole, ...proposers.values()])
      this.#execute(role, role.pass(SETTINGS.retryMs));
  }

  /**
   * Starts a ballot on the node. Once the ballot is adopted, the node proposes the accepted value or else a
   * new one.
   */
  stand(node: string): void {
    const nodeState = this.#stateOf(node);
    if (this.hasLostJournal(node)) return;
    nodeState.seen = ballotAbove(nodeState.seen, node);
    const input: ScoutInput = {
      ballot: nodeState.seen,
      nodes: this.nodes,
      fromSlot: SLOT,
      retryMs: SETTINGS.retryMs,
    };
    this.#spawn(scout, `${node}/scout/${keyOf(nodeState.seen)}`, input);
  }

  arrive({ to, from, message }: Envelope): void {
    const { acceptor: acceptorRole, proposers } = this.#stateOf(nodeOf(to));
    const role = to.endsWith('/acceptor') ? acceptorRole : proposers.get(to);
    if (role !== undefined) this.#execute(role, role.receive(message, from));
  }

  #spawn(machine: AnyStateMachine, address: Address, input: unknown): void {
    const role = new RoleDriver(machine, address, input);
    this.#stateOf(nodeOf(address)).proposers.set(address, role);
    this.#execute(role, role.started);
  }

  #start(node: string, journal: MemoryJournal, isLost: boolean): void {
    const records = loadAcceptorRecords(journal);
    this.#starts += 1;
    const input: AcceptorInput = {
      node,
      nodes: this.nodes,
      settings: SETTINGS,
      records,
      hasLostJournal: isLost || records.hasLostJournal,
      nonce: this.#starts,
    };
    const role = new RoleDriver(this.#bug.acceptor ?? acceptor, `${node}/acceptor`, input);
    this.#states.set(node, { acceptor: role, journal, seen: records.ballot, proposers: new Map() });
    this.#execute(role, role.started);
  }

  #execute(role: RoleDriver, effects: readonly Effect[]): void {
    const node = nodeOf(role.address);
    const writes = persisted(effects);
    if (writes.length > 0) this.#stateOf(node).journal.commit(writes, () => {});
    for (const [to, message] of sent(effects)) {
      const envelope = { to, from: role.address, message };
      if (to.endsWith('/leader')) this.#deliverToLeader(envelope);
      else if (nodeOf(to) !== node) this.inFlight.push(envelope);
      else if (!to.endsWith('/replica')) this.arrive(envelope);
    }
    this.#conclude(role);
  }

  /**
   * Simulates a leader. It confirms every read with index 0, because replica catch-up is not under test here.
   */
  #deliverToLeader({ to, from, message }: Envelope): void {
    if (message.type === 'confirmRead') {
      const { ticket } = message as Message & { readonly ticket: string };
      const reply = { type: 'readConfirmed', ticket, index: 0 };
      this.inFlight.push({ to: from, from: to, message: reply });
    } else if (message.type === 'recovered') {
      const { ballot } = message as Message & { readonly ballot: Ballot };
      const { recalled } = this.#bug;
      this.#stateOf(nodeOf(to)).seen = recalled === undefined ? ballot : recalled(nodeOf(to), ballot);
    }
  }

  #conclude(role: RoleDriver): void {
    const nodeState = this.#stateOf(nodeOf(role.address));
    const output = role.output as ScoutOutcome | CommanderOutcome | undefined;
    if (output === undefined || !nodeState.proposers.delete(role.address)) return;
    if (output.kind === 'preempted') nodeState.seen = highestBallot(nodeState.seen, output.ballot);
    if (output.kind === 'adopted') this.#propose(nodeOf(role.address), output);
  }

  #propose(node: string, { ballot, accepted }: ScoutOutcome & { readonly kind: 'adopted' }): void {
    this.#values += 1;
    const pvalue = { ballot, slot: SLOT, batch: accepted.get(SLOT)?.batch ?? batch(this.#values % 256) };
    const address: Address = `${node}/commander/${keyOf(ballot)}`;
    const input: CommanderInput = { node, pvalue, nodes: this.nodes, retryMs: SETTINGS.retryMs };
    const machine = watched(() => this.decided.set(String(pvalue.batch), address));
    this.#spawn(machine, address, input);
  }

  #stateOf(node: string): NodeState {
    return this.#states.get(node)!;
  }
}

/** Returns a commander that calls `decided` when its slot is decided. */
function watched(decided: () => void): AnyStateMachine {
  const notifyReplicas = () => {
    decided();
    return [];
  };
  return commander.provide({ actions: { notifyReplicas } });
}

function keyOf({ round, leader }: Ballot): string {
  return `${round}.${leader}`;
}
