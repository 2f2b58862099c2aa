/** The W3C trace context of a span. It is stored with operations and snapshots. */
export interface TraceContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly flags: number;
  readonly state?: string | undefined;
  /**
   * Marks a context that came from outside the application, with no span of the application in between. No sampler
   * has seen it yet, so Synod's spans pass the mark on, and the sampler keeps or drops them together.
   */
  readonly isRemote?: true;
}
