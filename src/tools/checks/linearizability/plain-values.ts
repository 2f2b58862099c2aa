import { EdnLiteral, EdnMap, EdnNumber, EdnSet, EdnTagged, Keyword } from '../formats/edn.ts';
import type { History } from '../history.ts';
import { isList, textOf, type Value } from '../values.ts';

/** The keys of maps are distinguished only from each other, so that `{:name "name"}` stays `{ name: 'name' }`. */
type Position = 'key' | 'value';

interface Occurrence {
  readonly value: Value;
  readonly position: Position;
  /** The index of its event. */
  readonly event: number;
}

/**
 * Converts the values of a history for a user's model. A keyword becomes its name, a tag is dropped, and a map whose keys are
 * all strings becomes an object. If two different values would become the same, the model receives their EDN text instead.
 */
export class PlainValues {
  /** The replacements, by position and by the text of the value. */
  readonly #replacements: Record<Position, Map<string, string>> = { key: new Map(), value: new Map() };

  /** @throws BadHistoryError if the history has two forms of one number, because no text can stand for a number. */
  constructor(history: History) {
    if (!occurrencesIn(history).some(({ value }) => losesForm(value))) return;
    const hasTags = occurrencesIn(history).some(({ value }) => value instanceof EdnTagged);
    const byPlain = new Map<string, Map<string, Occurrence>>();
    for (const occurrence of occurrencesIn(history)) {
      const { value, position } = occurrence;
      // Without tags, two collections can become the same only if their elements do.
      if (!hasTags && partsOf(value).length > 0) continue;
      const forms = byPlain.getOrInsert(`${position} ${textOf(simplified(value))}`, new Map());
      forms.getOrInsert(textOf(value), occurrence);
    }
    for (const forms of byPlain.values().toArray()) {
      if (forms.size === 1) continue;
      rejectNumbers(history, [...forms.values()]);
      for (const [text, { value, position }] of forms) {
        if (!losesForm(value)) continue;
        let replacement = text;
        // A symbol has the same text as its name, and is quoted as in Clojure.
        while (byPlain.has(`${position} ${textOf(replacement)}`)) replacement = `'${replacement}`;
        byPlain.set(`${position} ${textOf(replacement)}`, new Map());
        this.#replacements[position].set(text, replacement);
      }
    }
  }

  of(value: Value, position: Position = 'value'): unknown {
    if (isList(value)) return value.map((item) => this.of(item, position));
    if (value instanceof EdnSet) return new Set(value.elements.map((item) => this.of(item, position)));
    if (value instanceof EdnMap) {
      const entries = value.entries.map(([key, item]) => [this.of(key, 'key'), this.of(item)] as const);
      return entries.every(([key]) => typeof key === 'string')
        ? Object.fromEntries(entries)
        : new Map(entries);
    }
    if (!losesForm(value)) return value;
    const replacement = this.#replacements[position].get(textOf(value));
    return replacement ?? this.of(value instanceof EdnTagged ? value.value : simplified(value), position);
  }
}

function losesForm(value: Value): boolean {
  return value instanceof Keyword || value instanceof EdnLiteral || value instanceof EdnTagged;
}

/** Returns the nearest value that JavaScript has a type for. */
function simplified(value: Value): Value {
  if (value instanceof EdnTagged) return simplified(value.value);
  if (value instanceof EdnNumber) return value.number;
  if (value instanceof EdnLiteral) return value.text;
  return value instanceof Keyword ? value.name : value;
}

function rejectNumbers(history: History, forms: readonly Occurrence[]): void {
  const [first, second] = forms.filter(
    ({ value }) => typeof value === 'number' || value instanceof EdnNumber,
  );
  if (first === undefined || second === undefined) return;
  throw history.wrong(
    second.event,
    `${textOf(second.value)} differs from ${textOf(first.value)} on line ${history.lineOf(first.event)}, but your model would receive the same number for both. Write equal numbers in one form, and different ones as strings`,
  );
}

function* occurrencesIn(history: History): Generator<Occurrence, void, undefined> {
  for (const { argument, result, outcome, invoked, completed } of history.operations) {
    if (outcome !== 'fail') yield* within(argument, 'value', invoked);
    if (outcome === 'ok') yield* within(result, 'value', completed);
  }
}

function* within(value: Value, position: Position, event: number): Generator<Occurrence, void, undefined> {
  yield { value, position, event };
  for (const [part, own = position] of partsOf(value)) yield* within(part, own, event);
}

function partsOf(value: Value): readonly (readonly [Value, Position?])[] {
  if (value instanceof EdnTagged) return partsOf(value.value);
  if (value instanceof EdnMap)
    return value.entries.flatMap(([key, item]) => [[key, 'key'] as const, [item, 'value'] as const]);
  const items = value instanceof EdnSet ? value.elements : value;
  return isList(items) ? items.map((item) => [item]) : [];
}
