import { expect } from 'chai';
import type { Outcome } from '../../../../machines/replication/sessions/client-messages.ts';
import { DISCARDED } from '../../../../machines/replication/sessions/session-table.ts';
import { FinalOutcomes } from '../../../../src/protocols/replicated-log/invariants/final-outcomes.ts';

function resultsFrom(first: number, ...results: unknown[]): Outcome {
  return { kind: 'results', session: 7, first, results };
}

describe('the check of the outcomes that clients are told', () => {
  it('rejects a session number that another request has had, even before a restore', () => {
    const outcomes = new FinalOutcomes();
    outcomes.noteOutcome({ kind: 'opened', nonce: 'a', session: 7 });
    outcomes.noteOutcome({ kind: 'opened', nonce: 'a', session: 7 });
    outcomes.goBack();
    expect(() => outcomes.noteOutcome({ kind: 'opened', nonce: 'b', session: 7 })).to.throw(
      'for a and for b',
    );
  });

  it('lets a result be forgotten, but lets it change only with a restore', () => {
    const outcomes = new FinalOutcomes();
    outcomes.noteOutcome(resultsFrom(1, 'x', 'y'));
    outcomes.noteOutcome(resultsFrom(1, DISCARDED, 'y'));
    expect(() => outcomes.noteOutcome(resultsFrom(2, 'z'))).to.throw('had the result "y", and then "z"');
    outcomes.goBack();
    outcomes.noteOutcome(resultsFrom(2, 'z'));
  });

  it('rejects an operation in a slot after its session was reported as expired', () => {
    const outcomes = new FinalOutcomes();
    outcomes.applied(5, []);
    outcomes.noteOutcome({ kind: 'expired', session: 7 });
    // Another replica lags behind.
    outcomes.applied(4, [resultsFrom(1, 'x')]);
    expect(() => outcomes.applied(6, [resultsFrom(2, 'y')])).to.throw('reported as ended');
  });
});
