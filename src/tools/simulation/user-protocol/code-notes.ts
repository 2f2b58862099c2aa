import type { AnyStateMachine } from 'xstate';
import { WRITES } from '../../../../actors/core/effects.ts';
import { missingActionsOf, ROLES } from '../../../../actors/core/role-support.ts';
import { KEY_BYTES_MAX, keyBytes, keyBytesMax } from '../../../../actors/encoding/key-bytes.ts';
import { RECORD_BYTES_MAX } from '../../../../actors/encoding/packed-writes.ts';
import { located, userLocationOf } from './mistakes.ts';

/** User code may pass anything. */
interface Write {
  readonly key?: unknown;
  readonly value?: { readonly byteLength?: number };
}

/** Notes the likely mistakes in a protocol's roles that do not fail a simulated run. */
export class CodeNotes {
  /** The notes, by their text without a location. */
  readonly #notes = new Map<string, string>();
  readonly #roles = new Set<string>();

  get notes(): string[] {
    return [...this.#notes.values()];
  }

  /** Observes all roles, until the result is disposed. */
  watch(): Disposable {
    const listeners = [
      [ROLES, this.#noteRole],
      [WRITES, this.#noteWrite],
    ] as const;
    for (const [channel, listener] of listeners) channel.subscribe(listener);
    return {
      [Symbol.dispose]() {
        for (const [channel, listener] of listeners) channel.unsubscribe(listener);
      },
    };
  }

  readonly #noteRole = (loaded: unknown): void => {
    const { role, machine } = loaded as { role: string; machine: AnyStateMachine };
    if (this.#roles.has(role)) return;
    this.#roles.add(role);
    for (const name of missingActionsOf(machine)) {
      const note = `the action "${name}" of ${role} does nothing, because setup({ actions }) lacks it`;
      this.#notes.set(note, note);
    }
  };

  readonly #noteWrite = (write: unknown): void => {
    const problem = problemOf(write as Write);
    if (problem !== undefined) this.#noteHere(problem);
  };

  #noteHere(problem: string): void {
    if (!this.#notes.has(problem)) this.#notes.set(problem, located(userLocationOf(new Error()), problem));
  }
}

function problemOf({ key, value }: Write): string | undefined {
  if (!Array.isArray(key)) return undefined;
  if (!key.every(isKeyPart))
    return 'a part of a journal key is neither a string nor a non-negative integer, so a journal on disk changes or rejects it';
  if (keyBytesMax(key) > KEY_BYTES_MAX && keyBytes(key).byteLength > KEY_BYTES_MAX)
    return `a journal key has over ${KEY_BYTES_MAX} bytes, so a journal on disk rejects it`;
  if ((value?.byteLength ?? 0) > RECORD_BYTES_MAX)
    return `a record has over ${RECORD_BYTES_MAX} bytes, so a journal on disk rejects it`;
  return undefined;
}

function isKeyPart(part: unknown): boolean {
  return typeof part === 'string' || (Number.isSafeInteger(part) && (part as number) >= 0);
}
