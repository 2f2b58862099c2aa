import { LIMIT_SCOPES, limitsInScope } from '../../../api/limits-text.ts';
import type { JsonQueue } from '../../../api/operator.ts';
import { post } from '../api.ts';
import { Dialog, useChange } from '../dialog.tsx';
import { Table } from '../parts.tsx';

const UNLIMITED = { $number: 'Infinity' };

/** Overrides only the limits that the user edits, so that the others keep following the code. */
export function LimitsDialog({
  queue: { name, limits },
  onClose,
}: {
  readonly queue: JsonQueue;
  readonly onClose: () => void;
}) {
  const { run, outcome } = useChange('Saving…');
  const save = async (dialog: HTMLDialogElement) => {
    const form = new FormData(dialog.querySelector('form')!);
    const changes: Record<string, unknown> = {};
    for (const { field, text } of LIMIT_SCOPES) {
      const old = limitsInScope(limits, field);
      const [concurrencyMax, count, perMs] = form
        .getAll(text)
        .map((value) => (value === '' ? undefined : Number(value)));
      const changed = {
        ...(concurrencyMax !== old.concurrencyMax && { concurrencyMax: concurrencyMax ?? UNLIMITED }),
        ...((count !== old.rate?.count || perMs !== old.rate?.perMs) && { rate: { count, perMs } }),
      };
      if (Object.keys(changed).length > 0) Object.assign(changes, field ? { [field]: changed } : changed);
    }
    if (Object.keys(changes).length > 0) await post('set-queue', { queue: name, limits: changes });
    dialog.close();
    return '';
  };
  return (
    <Dialog
      question={`Change the limits of ${name}`}
      confirm="Save"
      onConfirm={(dialog) => void run(() => save(dialog))}
      onClose={onClose}
    >
      <p>A changed limit overrides the code, also after a deploy, until you reset it.</p>
      <Table class="limits" columns={['', 'Concurrency', 'Starts', 'Period (ms)']} empty="">
        {LIMIT_SCOPES.map(({ field, text }) => {
          const { concurrencyMax, rate } = limitsInScope(limits, field);
          const input = (label: string, value: number | undefined, isRequired: boolean) => (
            <td>
              <input
                type="number"
                min={1}
                name={text}
                aria-label={`${label} ${text}`}
                placeholder="any"
                defaultValue={value?.toString()}
                required={isRequired}
              />
            </td>
          );
          return (
            <tr key={text}>
              <td>{text}</td>
              {input('Concurrency', concurrencyMax, false)}
              {field !== 'perProcess' && input('Starts', rate?.count, rate !== undefined)}
              {field !== 'perProcess' && input('Period', rate?.perMs, rate !== undefined)}
            </tr>
          );
        })}
      </Table>
      {outcome}
    </Dialog>
  );
}
