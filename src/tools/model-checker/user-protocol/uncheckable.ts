import { BadProtocolError } from '../../simulation/user-protocol/mistakes.ts';

/** The model checker cannot run a protocol, although the simulator may accept it. */
export class UncheckableError extends BadProtocolError {}
