import type { History } from '../history.ts';
import type {
  Answer,
  ClockStatus,
  DataRequest,
  Introduction,
  LookAnswer,
  LookRequest,
  PageOrder,
} from '../messages.ts';
import type { ClusterSample, DataComparison } from '../samples/samples.ts';

/** The data source of an inspector: a running system or a recorded run. */
export interface Session extends AsyncDisposable {
  readonly history: History;
  readonly clock: ClockStatus;
  introduce(): Promise<Introduction>;
  /**
   * Returns the actors of each running node, now or at a past moment, or undefined if they are not available.
   * `signal` cancels slow work that the caller no longer needs.
   */
  look(request: LookRequest, signal?: AbortSignal): Promise<LookAnswer | undefined>;
  /** Returns the data of the Cluster view, now or after record `at`. */
  sample(at?: number, signal?: AbortSignal): Promise<ClusterSample>;
  /** Compares the replicated data of the nodes. Returns undefined if it is not available at that moment. */
  compare(request: DataRequest, signal?: AbortSignal): Promise<DataComparison | undefined>;
  /**
   * Executes a command from the page. The outcome is added to the history, or returned if the command has left the system as it
   * was. May return a hint to display.
   * @throws SynodError if the command is rejected.
   */
  order(order: PageOrder): Promise<string | Answer | undefined>;
  /** Reports whether any page is connected. A simulation does not advance without one. */
  watched(isWatched: boolean): void;
}
