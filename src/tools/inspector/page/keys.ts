import { chooseNode, nodes, timeline } from './state.ts';
import { goTo, goToNow, step, stepChange, togglePlay } from './timeline/clock.ts';

const KEYS: Readonly<Record<string, () => void>> = {
  ' ': togglePlay,
  ArrowRight: () => step(1),
  ArrowLeft: () => step(-1),
  'Shift ArrowRight': () => stepChange(1),
  'Shift ArrowLeft': () => stepChange(-1),
  Home: () => goTo(timeline.first + 1),
  End: goToNow,
};

/**
 * Installs the keyboard shortcuts, and returns a function that removes them. They are inactive while a form field
 * has the focus.
 */
export function listenToKeys(): () => void {
  const listener = (event: KeyboardEvent) => {
    const { target, key, shiftKey, ctrlKey, altKey, metaKey } = event;
    if (ctrlKey || altKey || metaKey) return;
    if (target instanceof HTMLElement && target.matches('input, select, textarea')) return;
    const act = KEYS[shiftKey ? `Shift ${key}` : key];
    if (act !== undefined) {
      event.preventDefault();
      act();
    } else if (nodes.value.some(({ node }) => node === key)) chooseNode(key);
  };
  addEventListener('keydown', listener);
  return () => removeEventListener('keydown', listener);
}
