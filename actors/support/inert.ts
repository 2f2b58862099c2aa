/* Keeps the text of users from controlling the terminal on which Synod prints it. */

/**
 * Matches control characters, line breaks, and invisible formatting such as a change of direction. Tabs are harmless, and
 * emoji and several scripts need the joiners and the tags.
 */
const ACTIVE = /(?!\t|\p{Join_Control}|\p{Emoji_Component})[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Returns text as one line that a terminal only displays. JSON remains valid, and keeps its meaning. */
export function inert(text: string): string {
  return text.replace(ACTIVE, escaped);
}

/** Applies {@link inert} to each line of a string. */
export function inertLines(text: string): string {
  return text.split('\n').map(inert).join('\n');
}

/** Returns the `\uXXXX` escape of a character, as used by EDN, JSON and JavaScript. */
export function escaped(character: string): string {
  return character
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('');
}

/** Emits a process warning, which Node.js prints by default. The error itself stays unchanged, because a caller may also receive it. */
export function emitWarning(warning: Error): void {
  const message = loggedText(String(warning.message));
  // Node.js prints this below the message.
  const { detail } = warning as { readonly detail?: unknown };
  const changes = { message, ...(typeof detail === 'string' && { detail: loggedText(detail) }) };
  if (message === warning.message && (changes.detail ?? detail) === detail) {
    process.emitWarning(warning);
    return;
  }
  const copy: Error = Object.setPrototypeOf(
    new Error(message, { cause: warning.cause }),
    Object.getPrototypeOf(warning),
  );
  process.emitWarning(Object.assign(copy, warning, changes, { stack: loggedText(warning.stack ?? message) }));
}

/** Indents all lines but the first, so that a line break in an id or a message cannot begin a new entry of a log. */
function loggedText(text: string): string {
  return inertLines(text).replace(/\n(?=\S)/g, '\n  ');
}
