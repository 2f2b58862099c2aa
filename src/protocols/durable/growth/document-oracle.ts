import { createHash } from 'node:crypto';
import { DataCodec } from '../../../durable/data/codec/data-codec.ts';
import { PATCHED_BYTES_MIN } from '../../../durable/data/patches/patch.ts';
import { Violation } from '../../../tools/simulation/violation.ts';
import { type DocumentContext, newDocument, revise } from './growth-machines.ts';
import { codecs } from './random-edits.ts';

const INVARIANT = 'Large snapshots come back';

const codec = new DataCodec(codecs);

/** Packing never uses a patch, and distinguishes the order of keys and shared references too. */
function digestOf(context: DocumentContext): { readonly hash: string; readonly isLarge: boolean } {
  const bytes = codec.pack(context);
  return { hash: createHash('sha1').update(bytes).digest('hex'), isLarge: bytes.length >= PATCHED_BYTES_MIN };
}

/** Makes the edits of one document to a value that is never stored, and compares the document's snapshots with it. */
export class DocumentOracle {
  readonly id: string;
  /** How often an edit has made the document large enough to be patched, or too small. */
  readonly crossings = { grown: 0, shrunk: 0 };
  readonly #hashes = new Map<number, string>();
  #context!: DocumentContext;
  #isLarge = false;

  constructor(id: string) {
    this.id = id;
  }

  /** Revisions increase with each start and each edit. */
  get revision(): number {
    return this.#context.revision;
  }

  start(seed: number): void {
    this.#set(newDocument(seed));
  }

  edit(seed: number): void {
    const wasLarge = this.#isLarge;
    this.#set(revise(this.#context, seed));
    if (this.#isLarge !== wasLarge) this.crossings[wasLarge ? 'shrunk' : 'grown'] += 1;
  }

  /** Continues from an earlier revision, which a restore has brought back. */
  rewindTo(context: DocumentContext): void {
    this.#set(codec.unpack(codec.pack(context)) as DocumentContext);
  }

  /** @throws Violation unless the context is that of a revision from `first` to `last`. */
  check(source: string, context: DocumentContext, first: number, last: number = first): void {
    const { revision } = context;
    const found = `${source} of ${this.id} has revision ${revision}`;
    if (!(revision >= first && revision <= last))
      throw new Violation(INVARIANT, `${found} instead of ${first === last ? first : `${first} to ${last}`}`);
    if (digestOf(context).hash !== this.#hashes.get(revision))
      throw new Violation(INVARIANT, `${found}, but not the data of that revision`);
  }

  #set(context: DocumentContext): void {
    const { hash, isLarge } = digestOf(context);
    this.#context = context;
    this.#isLarge = isLarge;
    this.#hashes.set(context.revision, hash);
  }
}
