import type { DEFINITIONS, Kind, Operation } from '../../messages/operations.ts';
import type { Acceptor } from '../delivery/intake.ts';
import type { Processor } from '../lifecycle/runner.ts';

/** How a shard handles an operation. It needs `process` if the shard itself takes it from the mailbox. */
export type Handler<Some extends Kind> = Acceptor<Operation<Some>> &
  ((typeof DEFINITIONS)[Some]['role'] extends 'machine' | 'none' ? unknown : Processor<Operation<Some>>);
