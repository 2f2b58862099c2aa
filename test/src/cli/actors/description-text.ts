import { descriptionLines } from '../../../../src/cli/actors/description.ts';
import { Times } from '../../../../src/cli/actors/times.ts';
import type { JsonDescription } from '../../../../src/tools/inspector/api/operator.ts';
import type { Json } from '../../../../src/web/json.ts';

/** Returns the lines that `synod actors show` prints. */
export function shownLines(actor: JsonDescription, lastError?: Json): string[] {
  return descriptionLines(actor, new Times(process), lastError);
}
