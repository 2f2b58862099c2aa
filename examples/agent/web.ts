// What the page may see of a conversation, and what it may send.
import type { SnapshotFrom } from 'xstate';
import type { conversation } from './conversation.ts';

export function viewOf({ context: { messages, unread, progress } }: SnapshotFrom<typeof conversation>) {
  return { messages, unread, progress };
}

export function isAllowed({ type, id, text, approvalId, approved }: Record<string, unknown>): boolean {
  if (type === 'decision') return typeof approvalId === 'string' && typeof approved === 'boolean';
  const hasId = typeof id === 'string' && /^[a-z\d]{1,64}$/i.test(id);
  return type === 'message' && hasId && typeof text === 'string' && text.trim() !== '' && text.length <= 4000;
}
