/* The argument and the output of `execute` and `query`, in scripts and at the prompts. */
import type { Application } from '../../../../machines/replication/application/application.ts';
import { RefusedError } from '../../../errors.ts';
import { excerpt } from '../../../support/text.ts';
import {
  type Caller,
  type CallKind,
  callApplication,
  errorOfCheck,
} from '../../simulation/user-applications.ts';
import { type Argument, present } from '../command.ts';
import { LineError } from '../errors.ts';
import { jsonOf, parseJson } from '../programs/program-values.ts';

export interface TypedCall {
  readonly application: Application;
  readonly input: unknown;
}

export const CALL_EXAMPLES: Readonly<Record<CallKind, string>> = {
  execute: '{"type":"add","amount":1}',
  query: '{"type":"total"}',
};

export const CALL_DETAILS =
  'Prints the result as JSON, or ERR_REJECTED with the code of the error. ERR_FAILED stands for an error without a code. ' +
  'Name APPLICATION only if the module has several.';

/** These mean that the call was mistyped, so its outcome must not become the expected output. */
const MISTAKES = ['SYNOD_UNKNOWN_OPERATION', 'SYNOD_UNKNOWN_APPLICATION'];

/** Reads an operation or a query, and the application that it is for. */
export function callArgument(
  applications: readonly Application[],
  kind: CallKind,
): Argument<unknown, TypedCall> {
  return {
    label: '[APPLICATION] JSON',
    read(line) {
      if (applications.length === 0)
        throw new LineError(
          `${kind} calls your own application, but none was given. Pass its module with --application, or begin a script with "# application: ./FILE"`,
        );
      const word = present(line.fork().word(), 'JSON');
      const named = applications.find(({ name }) => name === word);
      if (named !== undefined) line.word();
      else if (applications.length > 1)
        throw new LineError(
          `"${excerpt(word)}" is no application. Put one of ${applications.map(({ name }) => name).join(', ')} before the JSON`,
        );
      return {
        application: named ?? applications[0]!,
        input: parseJson(present(line.text(), 'JSON'), CALL_EXAMPLES[kind]),
      };
    },
  };
}

/** Makes a call, and returns the line that describes its result or its rejection. */
export async function outputOfCall(
  client: Caller,
  kind: CallKind,
  { application, input }: TypedCall,
): Promise<string> {
  const failed = errorOfCheck(application, kind, input);
  if (failed !== undefined) return lineOf(Object(failed.error));
  try {
    return jsonOf(await callApplication(client, kind, application, input)) ?? 'undefined';
  } catch (error) {
    if (!(error instanceof RefusedError) || MISTAKES.includes(error.code)) throw error;
    const isBug = /^SYNOD_(?:OPERATION|QUERY)_FAILED$/.test(error.code);
    return lineOf(error.rejection ?? (isBug ? { message: error.message } : error));
  }
}

function lineOf({ code, data, message }: { code?: unknown; data?: unknown; message?: unknown }): string {
  if (typeof code !== 'string') return `ERR_FAILED ${message}`;
  return data === undefined ? `ERR_REJECTED ${code}` : `ERR_REJECTED ${code} ${jsonOf(data)}`;
}
