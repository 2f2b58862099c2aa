import type { Envelope } from '../../../actors/core/address.ts';
import type { NodeState } from '../../../actors/core/node.ts';
import { Agreement } from '../../../machines/replication/agreement/agreement.ts';
import type { ReplicatedState } from '../../../machines/replication/replicated-state.ts';
import type {
  Answers,
  Query,
  Reply,
  Request,
} from '../../../machines/replication/sessions/client-messages.ts';
import { encodeChunk } from '../../../machines/replication/sessions/command.ts';
import type { MakeClaim } from '../../tools/model-checker/claims.ts';
import {
  type Asked,
  clientOf,
  type ModelOperation,
  type ProtocolModel,
} from '../../tools/model-checker/protocol-model.ts';
import { identityOf } from '../../tools/simulation/watch/disk-watch.ts';
import type { Instrument } from '../../tools/simulation/watch/instrumented-program.ts';
import { forReplicas } from '../shared/instruments.ts';
import { register } from './register.ts';

/* Shared by all protocols with a replicated log: register clients, and claims about applied entries. */

export const APPLICATIONS = [{ name: register.name, module: register.module }];

/** The parts of a protocol description that all replicated logs share. */
export const REPLICATED_REGISTER = {
  describe: describeState,
  prepare: openSessions,
  operations: registerOperations,
} satisfies Partial<ProtocolModel>;

/** An interval longer than any exploration. */
export const NEVER_MS = 1e9;

/**
 * The batches that each replicated state has applied since it started. Together with the disk, they determine
 * its content.
 */
const applied = new WeakMap<object, string>();

/** Returns an instrument that makes each replica claim the batches that it applies. */
export function claimApplied(claim: MakeClaim): Instrument {
  return forReplicas(({ inputs }) => {
    const { state } = inputs.replica;
    applied.set(state, '');
    const apply = state.apply.bind(state);
    state.apply = (index, batch, anchor) => {
      const identity = identityOf(batch);
      claim(`entry ${index}`, identity);
      applied.set(state, `${applied.get(state)}${identity} ${JSON.stringify(anchor)};`);
      return apply(index, batch, anchor);
    };
  });
}

function describeState(object: object): unknown {
  // The digests are derived from the applied batches, and have no effect while the application is deterministic.
  if (object instanceof Agreement) return '';
  const since = applied.get(object);
  if (since === undefined) return undefined;
  const state = object as ReplicatedState;
  return [state.applied, state.durable, state.installing ?? null, since];
}

/** Returns whether any role of a node is in the compound state with this name. */
export function isInState({ actors }: NodeState, name: string): boolean {
  return actors.some(({ snapshot }) => typeof snapshot.value === 'object' && name in snapshot.value);
}

/** Returns the requests that open a session for each operation. */
function openSessions(operations: number): readonly Asked[] {
  return Array.from({ length: operations }, (_, index) => {
    const nonce = `${index + 1}`;
    const message: Request = { type: 'request', chunk: encodeChunk({ kind: 'open', nonce }), key: nonce };
    return { role: 'replica', client: clientOf(index), message };
  });
}

/**
 * Returns register writes, each from a different client. If there are several operations, the last one is a
 * read.
 */
function registerOperations(count: number): readonly ModelOperation[] {
  return Array.from({ length: count }, (_, index) =>
    index > 0 && index === count - 1 ? read(index) : write(index),
  );
}

function write(index: number): ModelOperation {
  const session = index + 1;
  const value = String(session);
  const chunk = encodeChunk({
    kind: 'operations',
    session,
    first: 1,
    acknowledged: 0,
    operations: [[register.name, value]],
  });
  const request: Request = { type: 'request', chunk, key: session };
  const action = { kind: 'write', value } as const;
  return {
    name: `write ${value}`,
    role: 'replica',
    client: clientOf(index),
    message: request,
    unanswered: action,
    outcomeOf: (response) => {
      if (response.to !== clientOf(index)) return undefined;
      if (response.message.type === 'refused') return 'again';
      return isReply(response) && response.message.outcome.kind === 'results' ? action : undefined;
    },
  };
}

function read(index: number): ModelOperation {
  const message: Query = {
    type: 'query',
    id: index,
    linearizable: true,
    queries: [[register.name, null]],
  };
  return {
    name: 'read',
    role: 'replica',
    client: clientOf(index),
    message,
    unanswered: undefined,
    outcomeOf: (response) => {
      if (response.to !== clientOf(index)) return undefined;
      if (response.message.type === 'refused') return 'again';
      if (response.message.type !== 'answers') return undefined;
      const [[value]] = (response.message as Answers).answers as [[string | null]];
      return { kind: 'read', value };
    },
  };
}

function isReply(response: Envelope): response is Envelope & { readonly message: Reply } {
  return response.message.type === 'reply';
}
