import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

/** Runs one change at a time, and keeps its outcome for display. */
export function useChange(waitingText: string) {
  const [{ isBusy, message, hasFailed }, setOutcome] = useState({
    isBusy: false,
    message: '',
    hasFailed: false,
  });
  const run = async (change: () => Promise<string>) => {
    if (isBusy) return;
    setOutcome({ isBusy: true, message: waitingText, hasFailed: false });
    try {
      setOutcome({ isBusy: false, message: await change(), hasFailed: false });
    } catch (error) {
      setOutcome({ isBusy: false, message: (error as Error).message, hasFailed: true });
    }
  };
  return { run, isBusy, outcome: <output class={hasFailed ? 'failing' : ''}>{message}</output> };
}

interface DialogProps {
  readonly question: string;
  /** The label of the button that confirms, if there is anything to confirm. */
  readonly confirm: string | undefined;
  readonly dismiss?: string;
  readonly onConfirm: (dialog: HTMLDialogElement) => void;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({ question, confirm, dismiss = 'Cancel', onConfirm, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const dismissal = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => dialog.current!.showModal(), []);
  useLayoutEffect(() => {
    if (confirm === undefined) dismissal.current!.focus();
  }, [confirm]);
  const submit = (event: Event) => {
    event.preventDefault();
    onConfirm(dialog.current!);
  };
  return (
    <dialog ref={dialog} aria-labelledby="question" onClose={onClose}>
      <form onSubmit={submit}>
        <h2 id="question">{question}</h2>
        {children}
        <div class="repairs">
          <button ref={dismissal} type="button" class="command" onClick={() => dialog.current!.close()}>
            {dismiss}
          </button>
          {confirm && (
            <button type="submit" class={`command primary ${confirm.toLowerCase()}`}>
              {confirm}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}
