import { chooseNode, introduction, nodes, timeline } from './state.ts';
import { goTo, goToNow, step, stepChange, togglePlay } from './timeline/clock.ts';

type Keys = Readonly<Record<string, () => void>>;

const STEP_KEYS: Keys = {
  ArrowRight: () => step(1),
  ArrowLeft: () => step(-1),
  Home: () => goTo(timeline.first + 1),
  End: goToNow,
};
const RACE_KEYS: Keys = { ...STEP_KEYS, ArrowDown: () => step(1), ArrowUp: () => step(-1) };
const KEYS: Keys = {
  ...STEP_KEYS,
  ' ': togglePlay,
  'Shift ArrowRight': () => stepChange(1),
  'Shift ArrowLeft': () => stepChange(-1),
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
    // Space presses a button that has the focus.
    if (key === ' ' && target instanceof Element && target.matches('button, summary, [role=button]')) return;
    const act = (introduction.value?.isRace ? RACE_KEYS : KEYS)[shiftKey ? `Shift ${key}` : key];
    if (act !== undefined) {
      event.preventDefault();
      act();
    } else if (nodes.value.some(({ node }) => node === key)) chooseNode(key);
  };
  addEventListener('keydown', listener);
  return () => removeEventListener('keydown', listener);
}
