import { EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN } from '../../support/exit-status.ts';
import { knownValue } from '../../tools/checks/drawing.ts';
import { toJson } from '../../tools/checks/formats/read-history.ts';
import type { Findings, History, HistoryVerdict, Operation } from '../../tools/checks/index.ts';
import { EARLIER_CLIENTS, NOTHING_SUCCEEDED } from '../../tools/checks/verdict.ts';

export const STATUS_BY_VERDICT: Readonly<Record<HistoryVerdict, number>> = {
  ok: EXIT_OK,
  violated: EXIT_FAILED,
  unknown: EXIT_UNKNOWN,
};

export function drawFindings({ verdict, violations, reason }: Findings): string {
  const found = violations.map(({ drawing }) => `\n${drawing}\n`);
  if (reason === EARLIER_CLIENTS)
    found.push('\nThis is a violation, unless another client was writing or had left a write unfinished\n');
  else if (reason === NOTHING_SUCCEEDED)
    found.push(
      `\n${reason}, so the history shows nothing about the system. Check that the clients can reach it, and that they record each success as :ok\n`,
    );
  else if (verdict === 'unknown')
    found.push(`\n${reason} was reached; no violation was found up to that point\n`);
  return `${verdict}\n${found.join('')}`;
}

export function findingsReport(
  history: History,
  model: string,
  { verdict, violations, reason }: Findings,
): object {
  return {
    verdict,
    ...(reason === undefined ? {} : { reason }),
    model,
    operations: history.operations.length,
    violations: violations.map(({ name, operations, drawing }) => ({
      name,
      operations: operations.map((operation) => toEntry(history, operation)),
      drawing,
    })),
  };
}

function toEntry(history: History, operation: Operation): object {
  const { process, f, key, outcome, invoked, completed } = operation;
  const isOpen = completed === Number.POSITIVE_INFINITY;
  return {
    process,
    f,
    ...(key === null ? {} : { key: toJson(key) }),
    value: toJson(knownValue(operation)),
    type: outcome,
    lines: [history.lineOf(invoked), ...(isOpen ? [] : [history.lineOf(completed)])],
  };
}
