import type { ChatServiceClient } from '../../../applications/chat-service/client.ts';
import type { Chatroom } from '../../../applications/chatroom/client.ts';
import type { CallKind } from '../../simulation/user-applications.ts';
import type { Placement } from '../open-cluster.ts';
import type { FaultTarget } from '../script-faults.ts';
import type { ScriptStore, Unreachable } from '../shared-commands.ts';
import type { TypedCall } from './application-calls.ts';
import type { TypedLocks } from './typed-locks.ts';

/** The interface that scripts use to act as a chat room client. */
export interface ChatMember {
  readonly room: Omit<Chatroom, keyof AsyncDisposable>;
  readonly store: ScriptStore;
  readonly locks: TypedLocks;
  /** Calls a user's application, and returns the line to print. */
  call(kind: CallKind, call: TypedCall): Promise<string | Unreachable>;
}

/** The interface that scripts use to control a cluster that runs the chat room. */
export interface ChatSystem extends FaultTarget, AsyncDisposable {
  join(sender: string): Promise<ChatMember>;
  /** Creates a client that is not a member of the room. */
  client(): Promise<ChatServiceClient>;
  /** Schedules a crash of the leader. Does nothing if there is no leader and none can be elected. */
  crashLeaderAfter(messages: number): Promise<void>;
  hasQuorum(): boolean;
  /** Resolves when every reachable replica has applied all proposals, or when no progress is possible. */
  settled(): Promise<void>;
  describe(): Promise<string>;
}

/** Options for starting a script's cluster. */
export interface ChatSystemOptions extends Placement {
  readonly servers: number;
}

/** Starts the cluster for a script. Resolves when its servers and clients can communicate. */
export type OpenChatSystem = (options: ChatSystemOptions) => Promise<ChatSystem>;
