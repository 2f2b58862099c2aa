import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { narrationOf } from '../scenario/narration.ts';
import type { Session } from './sessions/session.ts';

const FOLDER = new URL(
  import.meta.url.endsWith('.ts') ? '../../../docs/lessons/' : '../../../../docs/lessons/',
  import.meta.url,
);

export interface Lesson {
  readonly name: string;
  /** The first paragraph of its narration. */
  readonly title: string;
  open(): Promise<Session>;
}

/** Returns the scripts that come with Synod. There are none if a deploy has removed the docs of its packages. */
export function readLessons(): Lesson[] {
  const files = existsSync(FOLDER) ? readdirSync(FOLDER).filter((file) => file.endsWith('.test')) : [];
  return files.sort().map((file) => {
    const path = fileURLToPath(new URL(file, FOLDER));
    const content = readFileSync(path, 'utf8');
    const [opening] = narrationOf(content).values();
    return {
      name: file.replace(/\.test$/, ''),
      title: opening?.[0] ?? file,
      // An application that only has a console need not load the simulator.
      open: async () => (await import('./sessions/script-session.ts')).scriptSession(path, content),
    };
  });
}
