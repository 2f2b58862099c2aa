import { defineVariant } from 'synod/simulation';

export const protocol = defineVariant({
  name: 'broken-promise',
  of: 'paxos',
  roles: {
    acceptor: {
      guards: { mayAccept: () => true },
      actions: {
        accept({ context, event }, original) {
          context.ballot = event.ballot; // The acceptor goes back to the ballot of the proposal.
          return original();
        },
      },
    },
  },
  // These invariants would stop a run at the broken promise, before any harm is done.
  invariants: { 'promises are monotonic': false, 'reads are confirmed': false },
});
