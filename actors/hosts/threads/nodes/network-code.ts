// The code that a node loads only if its peers run in other processes.
export { MarkedJournal } from '../../../network/identity/marked-journal.ts';
export { memberFileIn, NO_MEMBER_FILE } from '../../../network/identity/member-record.ts';
export { startMarkerIn } from '../../../network/identity/start-marker.ts';
export { NodeNetwork } from '../../../network/node-network.ts';
export { openTransport } from '../../../network/transports/open-transport.ts';
