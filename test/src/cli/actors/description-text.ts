import { descriptionLines } from '../../../../src/cli/actors/description.ts';
import { Times } from '../../../../src/cli/actors/times.ts';
import type { Json } from '../../../../src/durable/web/json.ts';
import type { JsonDescription } from '../../../../src/tools/inspector/api/operator.ts';

/** Returns the lines that `synod actors show` prints. */
export function shownLines(actor: JsonDescription, lastError?: Json): string[] {
  return descriptionLines(actor, new Times(process), lastError);
}
