/** A request from the sweep. Requests run in this separate process, so that the sweep can observe a crash. */
import { SUBJECTS, type SubjectName } from './subjects.ts';

export type Request = { readonly subject: SubjectName; readonly folder: string } & (
  | { readonly type: 'write'; readonly isKilled: boolean }
  | { readonly type: 'read' }
);

export interface Response {
  readonly fingerprint?: string;
  /** The code of the error that was thrown, or its message if it has no code. */
  readonly error?: string;
  /** The warnings and errors of nodes, in the same form as `error`. */
  readonly notices: readonly string[];
}

function describeError(error: unknown): string {
  const { code } = error as { code?: unknown };
  return String(code).startsWith('SYNOD_') ? String(code) : String(error);
}

async function run(request: Request): Promise<Response> {
  const subject = SUBJECTS[request.subject];
  const notices: string[] = [];
  try {
    if (request.type === 'read') {
      const fingerprint = await subject.read(request.folder, (error) => notices.push(describeError(error)));
      return { fingerprint, notices };
    }
    await subject.write(request.folder, 0, () => {});
    await subject.write(request.folder, 1, () => request.isKilled && process.kill(process.pid, 'SIGKILL'));
    return { notices };
  } catch (error) {
    return { error: describeError(error), notices };
  }
}

process.on('message', async (request: Request) => process.send!(await run(request)));
process.on('disconnect', () => process.exit());
