export const REPEAT_PREFIX = 'To repeat: ';

/** Returns a line with the command of a POSIX shell that runs a test file again, or one of its tests. */
export function repeatCommand(file: string, env: NodeJS.ProcessEnv, title?: string): string {
  const variables = ['SYNOD_LONG', 'SYNOD_SEED', 'SYNOD_RUNS', 'SYNOD_POSTGRES_BIN']
    .filter((name) => env[name])
    .map((name) => `${name}=${env[name]}`);
  const filter = title === undefined ? [] : ['--fgrep', `'${title.replaceAll("'", "'\\''")}'`];
  return REPEAT_PREFIX + [...variables, 'npx mocha', file, ...filter].join(' ');
}
