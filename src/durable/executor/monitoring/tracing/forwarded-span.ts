import type {
  Attributes,
  AttributeValue,
  Exception,
  Link,
  Span,
  SpanContext,
  SpanOptions,
  SpanStatus,
  TimeInput,
} from '@opentelemetry/api';
import { freshId } from '../../../../../actors/platform/real-time.ts';
import { isError } from '../../../../../actors/support/realms.ts';
import type { FinishedSpan } from '../../../../support/tracing/finished-span.ts';
import { toSpanContext, toTraceContext } from '../../../../support/tracing/open-telemetry.ts';
import { keepsSpanIds, sendSpan } from '../../../../support/tracing/span-channel.ts';
import type { TraceContext } from '../../../../support/tracing/span-context.ts';
import { describeThrown } from '../../../logic/thrown.ts';
import type { ActorSpan, SpanClock } from './types.ts';

/** The values of `TraceFlags.SAMPLED` and `SpanStatusCode.ERROR`. */
const SAMPLED = 1;
const ERROR = 2;
/** The SDK's default limit for the events and for the links of a span. */
const ITEMS_MAX = 128;

/** A span that gets its id on an executor, and is sent to the application's SDK when it ends. */
export class ForwardedSpan implements Span, ActorSpan {
  /**
   * The context that children, stored events and outgoing requests refer to. It is the parent's if no span with this
   * id will be exported: the trace is not sampled, or the SDK chooses its own ids.
   */
  readonly context: TraceContext;
  readonly #clock: SpanClock['clock'];
  /** Converts the monotonic clock to the time of day. */
  readonly #offsetMs: number;
  /** Undefined if the span has ended or is not sampled. */
  #data: FinishedSpan | undefined;

  constructor(
    { clock, timeMs }: SpanClock,
    scope: FinishedSpan['scope'],
    name: string,
    parent: TraceContext,
    options: SpanOptions,
  ) {
    this.#clock = clock;
    this.#offsetMs = timeMs() - clock.now();
    this.context = parent;
    if ((parent.flags & SAMPLED) === 0) return;
    const spanId = freshId().replaceAll('-', '').slice(-16);
    const { kind = 0, attributes, links = [], startTime = this.#nowMs } = options;
    if (keepsSpanIds()) this.context = { ...parent, spanId };
    this.#data = {
      scope,
      parent,
      spanId,
      name,
      kind,
      startTime,
      attributes: { ...attributes },
      events: [],
      links: [],
    };
    this.addLinks(links);
  }

  spanContext(): SpanContext {
    return toSpanContext(this.context);
  }

  isRecording(): boolean {
    return this.#data !== undefined;
  }

  setAttribute(key: string, value: AttributeValue): this {
    return this.setAttributes({ [key]: value });
  }

  setAttributes(attributes: Attributes): this {
    if (this.#data !== undefined) Object.assign(this.#data.attributes, attributes);
    return this;
  }

  addEvent(name: string, attributesOrTime?: Attributes | TimeInput, time?: TimeInput): this {
    const isTime =
      typeof attributesOrTime === 'number' ||
      Array.isArray(attributesOrTime) ||
      attributesOrTime instanceof Date;
    if (this.#data !== undefined && this.#data.events.length < ITEMS_MAX)
      this.#data.events.push(
        isTime
          ? { name, time: attributesOrTime }
          : { name, attributes: { ...attributesOrTime }, time: time ?? this.#nowMs },
      );
    return this;
  }

  addLink({ context, attributes }: Link): this {
    if (this.#data !== undefined && this.#data.links.length < ITEMS_MAX)
      this.#data.links.push({ target: toTraceContext(context), attributes });
    return this;
  }

  addLinks(links: Link[]): this {
    for (const link of links) this.addLink(link);
    return this;
  }

  setStatus(status: SpanStatus): this {
    if (this.#data !== undefined) this.#data.status = status;
    return this;
  }

  updateName(name: string): this {
    if (this.#data !== undefined) this.#data.name = name;
    return this;
  }

  recordException(exception: Exception, time?: TimeInput): void {
    const { name, stack, message = describeThrown(exception) } = Object(exception) as Partial<Error>;
    this.addEvent(
      'exception',
      { 'exception.type': name, 'exception.message': message, 'exception.stacktrace': stack },
      time,
    );
  }

  /** Marks the span as failed. A thrown value that is not an error may be a payload, so it is not recorded. */
  fail(thrown: unknown): void {
    this.setStatus({ code: ERROR });
    try {
      if (!isError(thrown)) return;
      this.recordException(thrown);
      this.setStatus({ code: ERROR, message: String(thrown.message) });
    } catch {
      // A getter of the error has thrown.
    }
  }

  end(endTime: TimeInput = this.#nowMs): void {
    const data = this.#data;
    this.#data = undefined;
    if (data !== undefined) sendSpan({ ...data, endTime });
  }

  get #nowMs(): number {
    return this.#offsetMs + this.#clock.now();
  }
}
