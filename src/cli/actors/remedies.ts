import type { ApiError } from '../../tools/inspector/api/errors.ts';

/** By error code, the advice for programs at the end of a message, and its equivalent on the command line. */
const REMEDIES: Readonly<Record<string, readonly (readonly [RegExp, string])[]>> = {
  SYNOD_NO_SUCH_ACTOR: [
    [/start it with `system\.start`$/, '`synod actors list` shows the actors that do'],
    [/check its id, or create it with `set`$/, '`synod schedules list` shows the schedules that do'],
  ],
  SYNOD_ACTOR_FAILED: [[/call retry\(\)(?= unless [^.]*$)/, 'run `synod actors retry`']],
  SYNOD_ACTOR_ENDED: [
    [/; `system\.start` [^.]*$/, ''],
    [/`output\(\)` [^.]*$/, '`synod actors show` prints its output, and `synod actors delete` removes it'],
  ],
  SYNOD_CANNOT_RETRY: [
    [/describe\(\)(?=[^.]*$)/, '`synod actors show`'],
    [/without skip(?=[^.]*$)/, 'without --skip'],
  ],
  SYNOD_INDEX_NOT_READY: [[/, or raise timeoutMs/, '']],
  SYNOD_TIMEOUT: [
    [/Check the current state [^.]*$/, 'Check with `synod actors show` before you repeat the command'],
    [/Check `status\(\)`$/, 'Check that the application is running, or the cluster with `synod status`'],
  ],
};

/** Returns the error with a message that recommends commands instead of methods and options. */
export function withCommands({ code, message }: ApiError): ApiError {
  const remedies = REMEDIES[code] ?? [];
  return {
    code,
    message: remedies.reduce((text, [advice, command]) => text.replace(advice, command), message),
  };
}
