import { defineVariant } from 'synod/simulation';

export const protocol = defineVariant({
  name: 'broken-promise',
  of: 'paxos',
  roles: {
    acceptor: {
      guards: { mayAccept: () => true },
      actions: {
        // The reply names the ballot of the proposal, instead of the promised one.
        answerP2a: ({ context, event }, original) =>
          original({ context: { ...context, ballot: event.ballot }, event }),
      },
    },
  },
  // These invariants would stop a run at the broken promise, before any harm is done.
  invariants: { 'promises are monotonic': false, 'decisions have votes': false },
});
