// What the page may see of a conversation, and what it may send.
import type { SnapshotFrom } from 'xstate';
import type { conversation } from './conversation.ts';

export function viewOf({ context: { messages, unread, calls } }: SnapshotFrom<typeof conversation>) {
  return {
    // The results of tools stay on the server.
    lines: messages.flatMap(({ role, content }) =>
      role !== 'tool' && content ? [{ role, text: content }] : [],
    ),
    unread: unread.map(({ content }) => content ?? ''),
    /** Identifies the tokens of the current answer. */
    turn: messages.length,
    call: calls[0] && { id: calls[0].id, arguments: calls[0].function.arguments },
  };
}

export function isAllowed({ type, text, call }: Record<string, unknown>): boolean {
  if (type === 'message') return typeof text === 'string' && text.trim() !== '' && text.length <= 4000;
  return (type === 'approve' || type === 'reject') && typeof call === 'string';
}
