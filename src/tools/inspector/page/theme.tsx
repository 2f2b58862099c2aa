import { signal } from '@preact/signals';
import { forgetColours } from './colours.ts';
import { version } from './state.ts';

const isDark = signal(matchMedia('(prefers-color-scheme: dark)').matches);
isDark.subscribe((dark) => {
  document.documentElement.style.colorScheme = dark ? 'dark' : 'light';
  forgetColours();
  version.value += 1;
});

/** Switches between the light and the dark colours. */
export function Theme() {
  const toggle = () => {
    isDark.value = !isDark.value;
  };
  return (
    <button type="button" class="theme" title={isDark.value ? 'Light' : 'Dark'} onClick={toggle}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d="M8 2a6 6 0 1 0 0 12z" class="full" />
        <circle cx="8" cy="8" r="6" />
      </svg>
    </button>
  );
}
