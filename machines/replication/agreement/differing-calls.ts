import { isRefusal, listResults, unlistResults } from '../../shared/refusal.ts';
import { DISPUTED } from '../application/known-applications.ts';
import { REPLICAS_DIFFER, type ReplicasDifferError } from '../errors.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { Answers, Followed, Outcome, ReplicaStatus } from '../sessions/client-messages.ts';
import {
  decodeIfOperations,
  encodeChunk,
  type NamedOperation,
  type OperationsChunk,
} from '../sessions/command.ts';
import { answerIfNewer, answersTo, type WaitingQuery, type Watcher } from '../sessions/queries.ts';
import { DISCARDED } from '../sessions/session-table.ts';
import { queriedApplication } from '../watches/entry-pages.ts';

// What a replica does with the calls of an application whose data differs between replicas; see `agreement.ts`.

type Replica = Pick<ReplicaContext, 'node' | 'leader' | 'state'>;

/**
 * Returns the chunk that the leader proposes, in which all replicas reject the operations that the leader does not serve.
 * Returns undefined if the client has to send the chunk again later.
 */
export function screenChunk({ state: { agreement } }: Replica, bytes: Uint8Array): Uint8Array | undefined {
  const chunk = agreement.servesAll ? undefined : decodeIfOperations(bytes);
  if (chunk === undefined) return bytes;
  const unserved = namesIn(chunk).filter((name) => agreement.handlingOf(name) !== 'serve');
  if (unserved.length === 0) return bytes;
  if (unserved.some((name) => agreement.handlingOf(name) === 'wait' || agreement.hasProgram(name)))
    return undefined;
  const operations = chunk.operations.map(
    (named): NamedOperation => (unserved.includes(named[0]) ? [DISPUTED, named[0]] : named),
  );
  return encodeChunk({ ...chunk, operations });
}

/**
 * Returns the outcome of a chunk without the results that come from data that this replica does not serve. Such
 * operations entered the log before the verdict. Returns undefined if the client may still get their results elsewhere or later.
 */
export function screenOutcome(
  { state: { agreement } }: Replica,
  bytes: Uint8Array,
  outcome: Outcome,
): Outcome | undefined {
  if (agreement.servesAll || outcome.kind !== 'results') return outcome;
  const chunk = decodeIfOperations(bytes)!;
  const unserved = namesIn(chunk).filter((name) => agreement.handlingOf(name) !== 'serve');
  if (unserved.some((name) => agreement.handlingOf(name) === 'wait')) return undefined;
  const results = unlistResults(outcome.results, outcome.messages).map((result, position) => {
    const [name] = chunk.operations[position]!;
    if (name !== DISPUTED) return unserved.includes(name) ? DISCARDED : result;
    // A repeated operation has the result of its first attempt, which was applied.
    const listed = outcome.results[position];
    return isRefusal(listed) && listed.refused === REPLICAS_DIFFER ? result : DISCARDED;
  });
  const { kind, session, first } = outcome;
  return { kind, session, first, ...listResults(results, 'caller') };
}

/**
 * Answers queries, or rejects them. An outvoted node rejects the queries of all applications, unless it is the leader, on
 * which the other applications then depend. Returns no response while a verdict is pending, so the client asks again.
 */
export function screenedAnswersTo(query: WaitingQuery, replica: Replica): Answers[] {
  const { node, state } = replica;
  const { agreement } = state;
  if (agreement.servesAll) return answersTo(query, state);
  const { queries } = query;
  const names = 'packed' in queries ? [queries.application] : [...new Set(queries.map(([name]) => name))];
  const errors = new Map(
    names.map((name) => [name, agreement.errorOf(node, queriedApplication(name)) ?? whyRetired(replica)]),
  );
  const waiting = names.filter((name) => agreement.handlingOf(queriedApplication(name)) === 'wait');
  if (waiting.some((name) => errors.get(name) === undefined)) return [];
  const answers = answersTo(query, {
    directAccess: (name) => (errors.get(name) === undefined ? state.directAccess(name) : undefined),
    query(name, input) {
      const error = errors.get(name);
      if (error !== undefined) throw error;
      return state.query(name, input);
    },
  });
  if (waiting.length === 0 && whyRetired(replica) === undefined) return answers;
  return answers.map((message) => ({ ...message, askElsewhere: true }));
}

/** Returns the response for a watcher, or undefined if it has to wait. Only a differing application's watchers fail. */
export function screenedUpdateOf(watcher: Watcher, replica: Replica): Followed | undefined {
  const { node, state } = replica;
  const { agreement } = state;
  if (agreement.servesAll) return answerIfNewer(watcher, state);
  const { id, application, newerThan: version } = watcher;
  const error = agreement.errorOf(node, application);
  if (error !== undefined)
    return { type: 'followed', id, answer: [undefined, error.code, error.message], version };
  if (agreement.handlingOf(application) === 'wait' || whyRetired(replica) !== undefined) return undefined;
  return answerIfNewer(watcher, state);
}

/** Returns the applications whose queries the replica rejects. */
export function unservedBy(replica: Replica): readonly string[] {
  const { agreement, known } = replica.state;
  if (agreement.servesAll) return [];
  if (whyRetired(replica) !== undefined) return known.names;
  return known.names.filter((name) => agreement.errorOf(replica.node, name) !== undefined);
}

/** Returns the part of a replica's status that describes differences. */
export function differenceStatusOf({
  node,
  leader,
  state: { agreement },
}: Replica): Pick<ReplicaStatus, 'differences' | 'outvoted' | 'whyNoSource' | 'isStranded'> {
  const differences = leader === node ? agreement.differencesOf(node) : [];
  const { outvotedIn: applications } = agreement;
  const whyNoSource = agreement.whyNoSource(node)?.message;
  const reason = applications.map((name) => agreement.errorOf(node, name)!.message)[0];
  return {
    ...(differences.length > 0 && { differences }),
    ...(reason !== undefined && { outvoted: { applications, reason } }),
    ...(whyNoSource !== undefined && { whyNoSource }),
    ...(agreement.isStranded && { isStranded: true }),
  };
}

/** Returns the reason why the node answers no query at all, if there is one. */
function whyRetired({ node, leader, state: { agreement } }: Replica): ReplicasDifferError | undefined {
  const [application] = agreement.outvotedIn;
  return application === undefined || leader === node ? undefined : agreement.errorOf(node, application);
}

function namesIn({ operations }: OperationsChunk): string[] {
  return [...new Set(operations.map(([name]) => name))];
}
