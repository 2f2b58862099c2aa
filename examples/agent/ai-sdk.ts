// Runs the AI SDK, version 6, inside a durable function, and shows its answer with `useChat`. Copy this file.
import type { ChatTransport, StreamTextResult, ToolExecutionOptions, UIMessage, UIMessageChunk } from 'ai';
import * as ai from 'ai';
import type { CancelledError, StepContext, StepOptions, Steps } from 'synod/actor';

export type Model = ReturnType<typeof ai.wrapLanguageModel>;
type Stream = Awaited<ReturnType<Model['doStream']>>['stream'];
type Part = Stream extends ReadableStream<infer Item> ? Item : never;
type ToolOptions = StepOptions & { approvalMs?: number };

export type Decision = { type: 'decision'; approvalId: string; approved: boolean };
/** A piece of the text of a model call that is still running. */
export type Token = { type: 'token'; answer: string; call: number; text: string };
type Approval = { approvalId: string; toolCallId: string };
/** The stored part of an answer, the number of its finished model calls, and the tool calls that wait for a decision. */
export type Progress = { id: string; chunks: UIMessageChunk[]; calls: number; approvals: Approval[] };

/** Returns the means to write one answer. Each must be used between the steps of the function. */
export function durable(steps: Steps<unknown, Decision, unknown, Progress>, id: string) {
  const { step, receive, setState, signal } = steps;
  const progress: Progress = { id, chunks: [], calls: 0, approvals: [] };

  function modelStep<Result>(options: StepOptions, run: (context: StepContext) => Promise<Result>) {
    signal.throwIfAborted();
    const retryIf = (error: unknown) => (error as { isRetryable?: boolean }).isRetryable !== false;
    return step('model', (context) => run(context).catch(throwPlain), { retryIf, ...options });
  }

  const middlewareFor = (options: StepOptions): ai.LanguageModelMiddleware => ({
    specificationVersion: 'v3',
    wrapGenerate: ({ model, params }) =>
      modelStep(options, async ({ signal: abortSignal }) => {
        const { content, finishReason, usage, warnings } = await model.doGenerate({ ...params, abortSignal });
        return { content, finishReason, usage, warnings };
      }),
    async wrapStream({ model, params }) {
      const token = { type: 'token', answer: id, call: progress.calls };
      const parts = await modelStep(options, async ({ signal: abortSignal, emit }) => {
        const { stream } = await model.doStream({ ...params, abortSignal });
        return collect(stream, abortSignal, (text) => emit({ ...token, text }));
      }).catch((error: CancelledError) => {
        if (error.outcome !== 'succeeded') throw error;
        // The text that was written until a cancellation remains.
        return (error.output as Part[]).filter(({ type }) => type.startsWith('text-'));
      });
      progress.calls += 1;
      return { stream: streamOf(parts) };
    },
  });

  async function approve(id: string, timeoutMs: number): Promise<void> {
    // A model may repeat its ids, and a decision must apply only to the request that the person has seen.
    const approvalId = await step('request approval', () => crypto.randomUUID(), { id });
    progress.approvals.push({ approvalId, toolCallId: id });
    setState(progress);
    const where = (event: Decision) => event.approvalId === approvalId;
    const decision = await receive('approval', { type: 'decision', id, where, timeoutMs }).finally(() => {
      progress.approvals = progress.approvals.filter((other) => other.approvalId !== approvalId);
      setState(progress);
    });
    if (decision === undefined) throw new Error('Nobody approved the request.');
    if (!decision.approved) throw new Error('The request was rejected.');
  }

  return {
    /** Makes each call of a model a step. Pass `maxRetries: 0` to the SDK, because the step retries. */
    model: (model: Model, options: StepOptions = {}) =>
      ai.wrapLanguageModel({ model, middleware: middlewareFor(options) }),

    /** Returns the `execute` function of a tool. With `approvalMs`, it first waits that long for a {@link Decision}. */
    execute<In, Out>(name: string, run: (input: In, step: StepContext) => Promise<Out>, given?: ToolOptions) {
      const { approvalMs, ...options } = given ?? {};
      return async (input: In, { toolCallId: id }: ToolExecutionOptions): Promise<Out> => {
        if (approvalMs !== undefined) await approve(id, approvalMs);
        // A tool runs to its end, so that the conversation knows what it has done.
        return step(name, (context) => run(input, context), { id, cancellable: false, ...options });
      };
    },

    /** Publishes the result of `streamText` as the function's state. Resolves with the message, and why it is incomplete. */
    async publish(result: Pick<StreamTextResult<never, never>, 'toUIMessageStream'>) {
      const [messages, problems] = [[] as UIMessage[], [] as string[]];
      const chunks = result.toUIMessageStream({
        generateMessageId: () => id,
        onError: (error) => (error as Error).message,
        onFinish: ({ responseMessage }) => void messages.push(responseMessage),
      });
      for await (const chunk of chunks) {
        if (chunk.type === 'error') problems.push('failed');
        else progress.chunks.push(chunk);
        setState(progress);
      }
      return { ...messages[0]!, metadata: { problem: signal.aborted ? 'stopped' : problems[0] } };
    },
  };
}

/** Reads a model's stream to its end, or until a cancellation. Joins the pieces of each text, which keeps the step small. */
async function collect(stream: Stream, signal: AbortSignal, onText: (text: string) => void): Promise<Part[]> {
  const parts: Part[] = [];
  const write = (part: Part): void => {
    const last = parts.at(-1);
    if (part.type === 'error') throw part.error;
    if (part.type === 'text-delta') onText(part.delta);
    if ('delta' in part && last?.type === part.type && last.id === part.id && !part.providerMetadata)
      last.delta += part.delta;
    else parts.push({ ...part });
  };
  await stream.pipeTo(new WritableStream({ write }), { signal }).catch((error: unknown) => {
    if (signal.reason?.code !== 'SYNOD_CANCELLED') throw error;
  });
  return parts;
}

/** The SDK's errors hold the whole request, which should not be stored. */
function throwPlain(error: unknown): never {
  if (!ai.APICallError.isInstance(error)) throw error;
  const { message, statusCode, isRetryable } = error;
  throw Object.assign(new Error(message), { statusCode, isRetryable });
}

const streamOf = <Item>(chunks: Item[]): ReadableStream<Item> =>
  ai.simulateReadableStream({ chunks, initialDelayInMs: null, chunkDelayInMs: null });

/**
 * The transport for `useChat`. A stream cannot take back what it has sent, so it ends whenever the stored progress
 * changes or a model call starts again. The page then calls `resumeStream`, which replaces the message.
 */
export class AnswerTransport implements ChatTransport<UIMessage> {
  readonly #send: (message: UIMessage) => Promise<void>;
  #progress: Progress | undefined;
  #draft: { run: string; tokens: Token[] } = { run: '', tokens: [] };
  #stream: ReadableStreamDefaultController<UIMessageChunk> | undefined;

  /** @param send Resolves once the page has the message in its history. */
  constructor(send: (message: UIMessage) => Promise<void>) {
    this.#send = send;
  }

  /** Call it with the progress in each snapshot. */
  noteProgress(progress: Progress | undefined): void {
    if (JSON.stringify(progress) !== JSON.stringify(this.#progress)) this.#close();
    this.#progress = progress;
  }

  /** Call it with each emitted token. A new `run` is another model call, or the same one after a crash. */
  noteToken(token: Token, run: string): void {
    if (run !== this.#draft.run) {
      this.#draft = { run, tokens: [] };
      if (this.#isCurrent(token)) this.#close();
    }
    this.#draft.tokens.push(token);
    if (this.#isCurrent(token)) this.#stream?.enqueue({ type: 'text-delta', id: 'draft', delta: token.text });
  }

  async sendMessages({ messages }: { messages: UIMessage[] }): Promise<ReadableStream<UIMessageChunk>> {
    await this.#send(messages.at(-1)!);
    return streamOf([]);
  }

  async reconnectToStream(): Promise<ReadableStream<UIMessageChunk> | null> {
    if (this.#progress === undefined) return null;
    const { id: messageId, chunks, approvals } = this.#progress;
    const delta = this.#draft.tokens.map((token) => (this.#isCurrent(token) ? token.text : '')).join('');
    let own: ReadableStreamDefaultController<UIMessageChunk>;
    this.#close();
    return new ReadableStream({
      start: (controller) => {
        own = this.#stream = controller;
        for (const chunk of [{ type: 'start', messageId } as const, ...chunks]) own.enqueue(chunk);
        for (const approval of approvals) own.enqueue({ type: 'tool-approval-request', ...approval });
        own.enqueue({ type: 'text-start', id: 'draft' });
        own.enqueue({ type: 'text-delta', id: 'draft', delta });
      },
      cancel: () => {
        if (this.#stream === own) this.#stream = undefined;
      },
    });
  }

  #isCurrent({ answer, call }: Token): boolean {
    return answer === this.#progress?.id && call === this.#progress.calls;
  }

  #close(): void {
    this.#stream?.close();
    this.#stream = undefined;
  }
}
