import { chatService } from './chat-service/application.ts';
import { chatroom } from './chatroom/application.ts';
import { kv } from './key-value-store/application.ts';
import { lockService } from './locks/application.ts';

/** The applications that the commands, the scripts and the inspector run. */
export const BUILT_IN_APPLICATIONS = [kv, chatroom, chatService, lockService] as const;
