import type { FromNodeProcess, NodeProcessTask, ToNodeProcess } from './process-messages.ts';

/** Where a node runs. */
export interface NodePlace {
  readonly address: string;
  /** The name of the node's machine. Undefined if the node runs on this one, at a port that the system has chosen. */
  readonly host: string | undefined;
}

export interface NodeProcess {
  /** Does nothing once the process has exited. */
  send(message: ToNodeProcess): void;
  /** Sends SIGKILL. */
  kill(): void;
}

export interface NodeProcessHandlers {
  receive(message: FromNodeProcess): void;
  /** Called after the last message. `how` completes the sentence "its process ...". */
  exited(how: string): void;
  /** Called instead of {@link exited} if the machine of the process is out of reach. */
  lost(error: Error): void;
}

/** Gives the nodes of a `ProcessHost` their addresses, data folders and processes. */
export interface Launcher extends AsyncDisposable {
  /** Resolves when all machines are ready to run nodes. */
  open(): Promise<void>;
  /** Chooses the place of a new node, or another port for a node on this machine. */
  place(node: string): Promise<NodePlace>;
  /** Starts the process of a node at its place. The handlers are called later. */
  launch(task: NodeProcessTask, handlers: NodeProcessHandlers): NodeProcess;
  /** Deletes the files of a node whose process has exited. */
  remove(node: string): Promise<void>;
}
