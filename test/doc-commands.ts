import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { ROOT } from './files.ts';

/** Matches a command at the start of a code span or a line, or after `npx`. A span can continue on the next line. */
const COMMAND =
  /(?<=`(?:npx )?synod\s)[a-z][^`|#>;&]*|(?<=(?:^|\$ |[^`]npx (?:--package \S+ )?)synod )[a-z](?:\\\n|[^`|\n#>;&])*/gm;

async function exists(line: string): Promise<boolean> {
  const [name, word = ''] = line.trim().split(/\s+/);
  const module = new URL(`dist/src/cli/commands/${name}-command.js`, ROOT);
  if (!existsSync(module)) return false;
  const command: Command = (await import(module.href))[`${name}Command`](() => {});
  let subcommands = command.commands;
  if (subcommands.length > 0 && /^[a-z]/.test(word)) {
    subcommands = subcommands.filter((each) => [each.name(), ...each.aliases()].includes(word));
    if (subcommands.length === 0) return false;
  }
  const options = [command, ...subcommands].flatMap(({ options }) => options.map(({ long }) => long));
  return (line.match(/--[a-z-]+/g) ?? []).every((option) => option === '--help' || options.includes(option));
}

/** Returns the `synod` commands in the prose and the code of a page whose name, subcommand or options do not exist. */
export async function unknownCommands(text: string): Promise<string[]> {
  const unknown: string[] = [];
  for (const [line] of text.matchAll(COMMAND)) if (!(await exists(line))) unknown.push(line.trim());
  return unknown;
}
