import { context, propagation, trace } from '@opentelemetry/api';
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  type Sampler,
  SimpleSpanProcessor,
  type SpanProcessor,
} from '@opentelemetry/sdk-trace-node';

/** Registers the OpenTelemetry SDK in this thread until it is disposed. */
export class TestSdk implements Disposable {
  readonly #exporter = new InMemorySpanExporter();

  /** @param copiesContexts Makes `spanContext()` return a copy, as some providers do. */
  constructor({
    sampler,
    copiesContexts,
  }: { readonly sampler?: Sampler; readonly copiesContexts?: boolean } = {}) {
    const processor: SpanProcessor = new SimpleSpanProcessor(this.#exporter);
    if (copiesContexts)
      processor.onStart = (span) => {
        const own = span.spanContext();
        span.spanContext = () => ({ ...own });
      };
    new NodeTracerProvider({ spanProcessors: [processor], ...(sampler && { sampler }) }).register();
  }

  get spans(): ReadableSpan[] {
    return this.#exporter.getFinishedSpans();
  }

  /** Each span with its ancestors, as `root > child`. A parent that was not exported appears as `?`. */
  get paths(): string[] {
    const pathOf = ({ name, parentSpanContext: parent }: ReadableSpan): string => {
      if (parent === undefined) return name;
      const span = this.spans.find(
        (other) =>
          other.spanContext().spanId === parent.spanId && other.spanContext().traceId === parent.traceId,
      );
      return `${span === undefined ? '?' : pathOf(span)} > ${name}`;
    };
    return this.spans.map(pathOf).sort();
  }

  named(name: string): ReadableSpan {
    return this.spans.find((span) => span.name === name)!;
  }

  inSpan<Result>(name: string, run: () => Promise<Result>): Promise<Result> {
    return trace.getTracer('test').startActiveSpan(name, (span) => run().finally(() => span.end()));
  }

  [Symbol.dispose](): void {
    for (const part of [trace, context, propagation]) part.disable();
  }
}
