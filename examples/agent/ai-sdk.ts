// Runs the AI SDK, version 6, inside a durable function, and shows its answer with `useChat`. Copy this file.
import type { ChatTransport, StreamTextResult, ToolExecutionOptions, UIMessage, UIMessageChunk } from 'ai';
import * as ai from 'ai';
import type { CancelledError, StepContext, StepOptions, Steps } from 'synod/actor';

export type Model = ReturnType<typeof ai.wrapLanguageModel>;
type Stream = Awaited<ReturnType<Model['doStream']>>['stream'];
type Part = Stream extends ReadableStream<infer Item> ? Item : never;
type Generated = Awaited<ReturnType<Model['doGenerate']>>;
type ModelError = ReturnType<typeof plainError>;
type ToolOptions = StepOptions & { approvalMs?: number };

export type Decision = { type: 'decision'; approvalId: string; approved: boolean };
/** A piece of the text of a model call that is still running. */
export type Token = { type: 'token'; answer: string; call: number; text: string };
type Approval = { approvalId: string; toolCallId: string };
/** The stored part of an answer, the number of its finished model calls, and the tool calls that wait for a decision. */
export type Progress = { id: string; chunks: UIMessageChunk[]; calls: number; approvals: Approval[] };

const COMMON_WORD = /^(an?|and|are|for|in|is|not?|of|the|to)$/i;

/** The only kind of error whose message the model and the page see. */
class Notice extends Error {
  /** The SDK sends the model this form of a tool's error. */
  override toString(): string {
    return this.message;
  }
}

/**
 * Returns the means to write one answer. Each must be used between the steps of the function.
 *
 * Synod does not export this adapter, because each major version of the SDK changes the interfaces that it needs. Errors go
 * to `onAttemptFailed`, without the words of the prompt. A changed prompt needs no precautions in a deploy.
 */
export function durable(steps: Steps<unknown, Decision, unknown, Progress>, id: string) {
  const { step, receive, setState, signal } = steps;
  const progress: Progress = { id, chunks: [], calls: 0, approvals: [] };
  const toolCallIds = new Set<string>();
  const reports: Promise<void>[] = [];
  let problem: 'cut' | 'failed' | undefined;
  /** Whether the model has yet to see the result of a tool, which `stopWhen` can prevent. */
  let isUnanswered = false;

  /** Passes an error from outside the steps to `onAttemptFailed`. A step does so only once, however often it is replayed. */
  function report(error: unknown): void {
    const fail = () => Promise.reject(plainError(error, [steps.input, progress.chunks]));
    reports.push(step('report', fail, { attemptsMax: 1, cancellable: false }).catch(() => {}));
  }

  function modelStep<Out>(options: StepOptions, prompt: unknown, run: (step: StepContext) => Promise<Out>) {
    signal.throwIfAborted();
    return step('model', (step) => run(step).catch((error) => Promise.reject(plainError(error, prompt))), {
      // A model call that follows a failed tool is no cleanup.
      cancellable: true,
      retryIf: (error) => (error as ModelError).isRetryable !== false,
      backOffMs: (error) => (error as ModelError).retryAfterMs,
      ...options,
    });
  }

  /** Some providers repeat the ids of tool calls, by which the page finds the call beside an approval. */
  function withUniqueId<Item extends Part | Generated['content'][number]>(part: Item): Item {
    if (part.type !== 'tool-call' || part.providerExecuted) return part;
    let { toolCallId } = part;
    for (let n = toolCallIds.size; toolCallIds.has(toolCallId); n++) toolCallId = `call_${n}`;
    toolCallIds.add(toolCallId);
    return { ...part, toolCallId };
  }

  const middlewareFor = (options: StepOptions): ai.LanguageModelMiddleware => ({
    specificationVersion: 'v3',
    async wrapGenerate({ model, params }) {
      const result = await modelStep(options, params.prompt, async ({ signal: abortSignal }) => {
        const { request: _, response, ...result } = await model.doGenerate({ ...params, abortSignal });
        if (result.finishReason.unified === 'error') throw new Notice('The answer was broken off.');
        return { ...result, response: { ...response, ...metadataOf(model, response), body: undefined } };
      });
      return { ...result, content: result.content.map(withUniqueId) };
    },
    async wrapStream({ model, params }) {
      const token = { type: 'token', answer: id, call: progress.calls };
      const { parts, ...result } = await modelStep(options, params.prompt, async ({ signal, emit }) => {
        const { stream, response = {} } = await model.doStream({ ...params, abortSignal: signal });
        const parts = await collect(stream, signal, (text) => emit({ ...token, text }));
        parts.unshift({ type: 'response-metadata', ...metadataOf(model) });
        return { parts, response };
      }).catch((error: CancelledError) => {
        if (error.outcome !== 'succeeded') throw noticeOf(error, 'The model has failed.');
        // The text until a cancellation remains, without metadata that may refer to the other parts.
        const { parts } = error.output as { parts: Part[] };
        const delta = parts.map((part) => (part.type === 'text-delta' ? part.delta : '')).join('');
        const types = delta.trim() === '' ? [] : (['text-start', 'text-delta', 'text-end'] as const);
        return { parts: types.map((type): Part => ({ type, id: 'text', delta }) as Part) };
      });
      progress.calls += 1;
      if (!['stop', 'tool-calls'].includes(finishOf(parts)?.unified ?? '')) problem ??= 'cut';
      isUnanswered = parts.some((part) => part.type === 'tool-call' && !part.providerExecuted);
      return { ...result, stream: streamOf(parts.map(withUniqueId)) };
    },
  });

  /** Hides the error of a step. Its attempts have been reported, but Synod's own errors may belong to no attempt. */
  function noticeOf(error: unknown, message: string): Notice {
    if (/^SYNOD_(?!CANCELLED|ATTEMPT_TIMEOUT)/.test(Object(error).code)) report(error);
    return error instanceof Notice ? error : new Notice(message);
  }

  async function approve(id: string, timeoutMs: number): Promise<void> {
    // The ids of tool calls may repeat in the next answer, to which a late decision must not apply.
    const approvalId = await step('request approval', () => crypto.randomUUID(), { id });
    progress.approvals.push({ approvalId, toolCallId: id });
    setState(progress);
    const where = (event: Decision) => event.approvalId === approvalId;
    const decision = await receive('approval', { type: 'decision', id, where, timeoutMs }).finally(() => {
      progress.approvals = progress.approvals.filter((other) => other.approvalId !== approvalId);
      setState(progress);
    });
    if (decision === undefined) throw new Notice('Nobody approved the request.');
    if (!decision.approved) throw new Notice('The request was rejected.');
  }

  return {
    /** The SDK's function, without its retries and its log. A step retries, and the SDK would log prompts at each replay. */
    streamText: ((options) =>
      ai.streamText({ maxRetries: 0, onError() {}, ...options })) as typeof ai.streamText,

    /**
     * Makes each call of a model a step, with `options` as its retry options. The step retries a failed or interrupted call,
     * and obeys `Retry-After`, unless the provider marks the error as not retryable.
     */
    model: (model: Model, options: StepOptions = {}) =>
      ai.wrapLanguageModel({ model, middleware: middlewareFor(options) }),

    /**
     * Returns the `execute` function of a tool. With `approvalMs`, it first waits that long for a {@link Decision}.
     *
     * If the request is rejected or times out, the tool does not run, and the model gets an error. If the tool throws, the
     * model and the page see only a fixed message, so return a problem that they should know of. The result is converted to
     * JSON.
     */
    execute<In>(name: string, run: (input: In, step: StepContext) => unknown, given?: ToolOptions) {
      const { approvalMs, ...options } = given ?? {};
      return async (input: In, { toolCallId: id }: ToolExecutionOptions<unknown>): Promise<ai.JSONValue> => {
        let outcome = 'The tool was not run.';
        try {
          if (approvalMs !== undefined) await approve(id, approvalMs);
          outcome = 'The tool has failed, and it is unknown whether it took effect.';
          // A tool runs to its end, so that the conversation knows what it has done.
          const all = { id, cancellable: false, ...options };
          return await step(name, async (context) => toJson(await run(input, context)), all);
        } catch (error) {
          throw noticeOf(error, outcome);
        }
      };
    },

    /**
     * Publishes the result of `streamText` as the function's state. Resolves with the message, and why it is incomplete.
     *
     * `metadata.problem` is `cut` if the model has ended early or `stopWhen` has ended the loop after a tool call, `failed`
     * after an error, and `stopped` after a cancellation. A cancellation keeps the text so far, and lets a running tool
     * finish.
     */
    async publish(result: Pick<StreamTextResult<never, never, never>, 'toUIMessageStream'>) {
      let [messages, shown] = [[] as UIMessage[], 'nothing'];
      const onError = (error: unknown): string => {
        // The SDK passes an error again as a string or with the text that was returned, and takes a stop for one.
        const isRepeat = typeof error === 'string' || Object(error).message === shown;
        if (!(error instanceof Notice || isRepeat || signal.aborted)) report(error);
        shown = error instanceof Notice ? error.message : 'An error has occurred.';
        return shown;
      };
      try {
        const onFinish = (end: { responseMessage: UIMessage }) => void messages.push(end.responseMessage);
        const chunks = result.toUIMessageStream({ generateMessageId: () => id, onError, onFinish });
        for await (const chunk of chunks) {
          if (chunk.type === 'error') problem = 'failed';
          else progress.chunks.push(chunk);
          // Each call copies the whole state.
          if (!/^(text|reasoning)-/.test(chunk.type)) setState(progress);
        }
      } catch (error) {
        problem = 'failed';
        onError(error);
        for await (messages[0] of ai.readUIMessageStream({ stream: streamOf(progress.chunks) }));
      }
      await Promise.all(reports);
      // Providers reject a history with a tool's input that is no object, or with reasoning that leads to nothing.
      const parts = messages[0]?.parts ?? [];
      for (const part of parts) if ('rawInput' in part && part.input === undefined) part.rawInput = {};
      while (parts.at(-1)?.type === 'reasoning') parts.pop();
      if (isUnanswered) problem ??= 'cut';
      const metadata = { problem: signal.aborted ? 'stopped' : problem };
      return { id, role: 'assistant' as const, parts, metadata };
    },
  };
}

/** Reads a model's stream to its end, or until a cancellation. Joins the pieces of each text, which keeps the step small. */
async function collect(stream: Stream, signal: AbortSignal, onText: (text: string) => void): Promise<Part[]> {
  const parts: Part[] = [];
  const write = (part: Part): void => {
    const last = parts.at(-1);
    if (part.type === 'error') throw part.error;
    // The whole tool call follows, and may get another id.
    if (part.type.startsWith('tool-input-')) return;
    if (part.type === 'text-delta') onText(part.delta);
    if ('delta' in part && last?.type === part.type && last.id === part.id && !part.providerMetadata)
      last.delta += part.delta;
    else parts.push({ ...part });
  };
  try {
    await stream.pipeTo(new WritableStream({ write }), { signal });
    const { unified = 'error', raw } = finishOf(parts) ?? {};
    if (unified === 'error' || (unified === 'other' && !raw)) throw new Notice('The answer was broken off.');
  } catch (error) {
    if (signal.reason?.code !== 'SYNOD_CANCELLED') throw error;
  }
  return parts;
}

const finishOf = (parts: Part[]) => parts.find((part) => part.type === 'finish')?.finishReason;

/** The SDK would make up other values in each replay. */
function metadataOf(model: Model, response: Generated['response'] = {}) {
  const { id = ai.generateId(), timestamp = new Date(), modelId = model.modelId } = response;
  return { id, timestamp, modelId };
}

/** The SDK rejects a history with anything but JSON. Unlike `JSON.stringify`, this accepts all that a service can return. */
function toJson(given: unknown, ancestors: unknown[] = []): ai.JSONValue {
  if (given instanceof Error) return 'An error has occurred.';
  const value = Object(given).toJSON?.() ?? given;
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return JSON.parse(JSON.stringify(value) ?? 'null');
  if (ancestors.includes(given) || value instanceof Date) return null;
  const convert = (part: unknown) => toJson(part, [...ancestors, given]);
  if (Symbol.iterator in value) return Array.from(value, convert);
  const entries = Object.entries(value).filter(([, part]) => part !== undefined);
  return Object.fromEntries(entries.map(([key, part]) => [key, convert(part)]));
}

/** The SDK's errors hold the whole request, and their messages may quote it. Neither should be stored or logged. */
function plainError(error: unknown, prompt: unknown) {
  const { name = 'Error', message = error, code, statusCode, isRetryable, cause } = Object(error);
  const secret = JSON.stringify(toJson(prompt)).replace(/"(type|role)":"[\w-]+"|"\w+":/g, '');
  const text = (typeof message === 'string' ? message : JSON.stringify(toJson(message))).slice(0, 500);
  const isQuoted = (word: string) =>
    new RegExp(/^\w{1,3}$/.test(word) ? `(\\b|\\\\n)${word}\\b` : word, 'i').test(secret);
  const hide = (word: string) =>
    error instanceof Notice || COMMON_WORD.test(word) || !isQuoted(word) ? word : '…';
  const words = text.replace(/\\(u\w{4}|x\w{2}|\w)/g, ' ').replace(/[\p{L}\p{N}]+/gu, hide);
  // The gateway wraps the error that has the headers.
  const retryAfterMs = retryAfterMsOf(Object(error).responseHeaders ?? cause?.responseHeaders);
  return Object.assign(new Error(words), { name, code, statusCode, isRetryable, retryAfterMs });
}

function retryAfterMsOf(headers: Record<string, string> = {}) {
  const { 'retry-after-ms': ms = '', 'retry-after': after = '' } = headers;
  return [parseFloat(ms), 1000 * parseFloat(after), Date.parse(after) - Date.now()].find(Number.isFinite);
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
