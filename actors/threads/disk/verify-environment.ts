import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { CorruptJournalError, CorruptRecordError } from '../../errors.ts';
import { keyOf } from '../../key-bytes.ts';
import { CHECKSUM_BYTES, payloadOf } from '../../packed-writes.ts';
import { nextTurn } from '../real-time.ts';
import { diskErrorOf } from './disk-errors.ts';

/*
 * LMDB maps its file into memory and believes what stands there: a damaged page number or a file that was cut
 * short kills the process. So before a file is opened, the tree that a reader can reach is walked here:
 *
 *   | meta page 0 | meta page 1 | pages ... |       the newer meta page has the roots of two trees:
 *                                                   the free pages, and the records
 *
 *   page   | number 8 | transaction 8 | pad 2 | flags 2 | lower 2 | upper 2 |   24 bytes
 *          | offsets of nodes, 2 bytes each ... free ... nodes |                offsets count from byte 24
 *   node   | low 2 | middle 2 | flags 2 | key size 2 | key | data |             a branch's: page number in 6 bytes
 *
 * Read off mdb.c of LMDB 1.0 as lmdb 3.5 brings it. The checksum of every record is looked at on the way.
 */
const PAGE_HEADER_BYTES = 24;
const NODE_HEADER_BYTES = 8;
const META_BYTES = 168;
const MAGIC = 0xbeefc0de;
const NO_PAGE = 2n ** 64n - 1n;
const DEPTH_MAX = 32;

/** After so many bytes others have their turn: a large store must not hold up the small ones beside it. */
const SLICE_BYTES = 1024 * 1024;

const BRANCH = 0x01;
const LEAF = 0x02;
const OVERFLOW = 0x04;
const META = 0x08;
const BIG_DATA = 0x01;

interface Tree {
  readonly page: bigint;
  readonly depth: number;
}

interface Meta {
  readonly pageBytes: number;
  readonly transaction: bigint;
  readonly free: Tree;
  readonly records: Tree;
}

/**
 * Looks whether a folder's LMDB file can be opened safely, and all in it served; one that is not there or empty can.
 * @param tell called now and then with the part of the file that is done, from 0 to 1.
 * @returns whether there is one.
 * @throws CorruptJournalError when it is no LMDB file, was cut short, or its tree is broken; CorruptRecordError
 * when a record fails its checksum; as {@link diskErrorOf} when it cannot be read, which says nothing of what it holds.
 */
export async function verifyEnvironment(
  folder: string,
  tell: (part: number) => void = () => {},
): Promise<boolean> {
  const path = join(folder, 'data.mdb');
  let file: number;
  try {
    file = openSync(path, 'r+');
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return false;
    throw diskErrorOf(path, cause);
  }
  try {
    const bytes = fstatSync(file).size;
    if (bytes === 0) return false;
    const meta = readMeta(file);
    const walk = new Walk(file, meta.pageBytes, Math.floor(bytes / meta.pageBytes), folder);
    let slice = 0;
    let done = 0;
    for (const read of walk.visitAll(meta)) {
      slice += read;
      if (slice < SLICE_BYTES) continue;
      done += slice;
      slice = 0;
      tell(Math.min(1, done / bytes));
      await nextTurn();
    }
    return true;
  } catch (cause) {
    if (cause instanceof CorruptRecordError) throw cause;
    if (cause instanceof Error && 'syscall' in cause) throw diskErrorOf(path, cause);
    throw new CorruptJournalError(folder, cause);
  } finally {
    closeSync(file);
  }
}

function readMeta(file: number): Meta {
  const first = metaAt(file, 0);
  const second = metaAt(file, first.pageBytes);
  if (first.pageBytes !== second.pageBytes) throw new Error('its two heads differ');
  return second.transaction > first.transaction ? second : first;
}

function metaAt(file: number, offset: number): Meta {
  const page = new DataView(new ArrayBuffer(PAGE_HEADER_BYTES + META_BYTES));
  if (readSync(file, page, 0, page.byteLength, offset) < page.byteLength) throw new Error('it is cut short');
  if ((page.getUint16(18, true) & META) === 0 || page.getUint32(24, true) !== MAGIC)
    throw new Error('it is no LMDB file');
  const pageBytes = page.getUint32(48, true);
  if (pageBytes < 512 || pageBytes > 65_536 || (pageBytes & (pageBytes - 1)) !== 0) {
    throw new Error(`its pages cannot have ${pageBytes} bytes`);
  }
  const treeAt = (start: number): Tree => ({
    page: page.getBigUint64(start + 40, true),
    depth: page.getUint16(start + 6, true),
  });
  return { pageBytes, free: treeAt(48), records: treeAt(96), transaction: page.getBigUint64(152, true) };
}

/** Goes through every page of both trees once, and yields how many bytes each had. */
class Walk {
  readonly #file: number;
  readonly #pageBytes: number;
  readonly #pages: number;
  readonly #folder: string;
  readonly #visited: Uint8Array;

  constructor(file: number, pageBytes: number, pages: number, folder: string) {
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#pages = pages;
    this.#folder = folder;
    this.#visited = new Uint8Array(Math.ceil(pages / 8));
  }

  *visitAll({ free, records }: Meta): Generator<number> {
    if (free.page !== NO_PAGE) yield* this.#visit(Number(free.page), free.depth, false);
    if (records.page !== NO_PAGE) yield* this.#visit(Number(records.page), records.depth, true);
  }

  /** `depth` counts from 1, the leaves. */
  *#visit(number: number, depth: number, ofRecords: boolean): Generator<number> {
    this.#claim(number, 1);
    if (depth < 1 || depth > DEPTH_MAX) throw new Error(`page ${number} stands at an impossible depth`);
    const page = this.#read(number, this.#pageBytes);
    yield this.#pageBytes;
    const flags = page.getUint16(18, true);
    if ((flags & (BRANCH | LEAF | OVERFLOW | META)) !== (depth === 1 ? LEAF : BRANCH)) {
      throw new Error(`page ${number} is of another kind than its place in the tree says`);
    }
    const lower = page.getUint16(20, true);
    const upper = page.getUint16(22, true);
    const end = this.#pageBytes - PAGE_HEADER_BYTES;
    if (lower % 2 !== 0 || lower > upper || upper > end)
      throw new Error(`page ${number} has impossible bounds`);
    for (let offset = PAGE_HEADER_BYTES; offset < PAGE_HEADER_BYTES + lower; offset += 2) {
      const node = page.getUint16(offset, true);
      if (node < upper || node + NODE_HEADER_BYTES > end)
        throw new Error(`page ${number} has a node outside of it`);
      const start = PAGE_HEADER_BYTES + node;
      if (depth > 1) yield* this.#visit(this.#childOf(page, start), depth - 1, ofRecords);
      else if (isBig(page, start)) yield this.#visitBigRecord(page, start, ofRecords);
      else this.#visitRecord(page, start, ofRecords);
    }
  }

  #childOf(page: DataView, node: number): number {
    if (node + NODE_HEADER_BYTES + page.getUint16(node + 6, true) > this.#pageBytes)
      throw new Error('a key reaches out of its page');
    return page.getUint32(node, true) + page.getUint16(node + 4, true) * 2 ** 32;
  }

  /** There are millions of these: key and record stand side by side, and are looked at in one go. */
  #visitRecord(page: DataView, node: number, isOurs: boolean): void {
    const key = node + NODE_HEADER_BYTES;
    const data = key + page.getUint16(node + 6, true);
    const end = data + page.getUint32(node, true);
    if (end > this.#pageBytes) throw new Error('a record reaches out of its page');
    if (!isOurs) return;
    const payloadEnd = end - CHECKSUM_BYTES;
    if (payloadEnd >= data) {
      const checksum = crc32(bytesAt(page, key, payloadEnd));
      if (checksum === page.getUint32(payloadEnd, true)) return;
    }
    throw new CorruptRecordError(this.#folder, nameOf(bytesAt(page, key, data)));
  }

  /** One with pages of its own. Gives how many bytes they had. */
  #visitBigRecord(page: DataView, node: number, isOurs: boolean): number {
    const bytes = page.getUint32(node, true);
    const start = node + NODE_HEADER_BYTES;
    const data = start + page.getUint16(node + 6, true);
    if (data + 8 > this.#pageBytes) throw new Error('a record reaches out of its page');
    const first = Number(page.getBigUint64(data, true));
    this.#claim(first, Math.floor((PAGE_HEADER_BYTES - 1 + bytes) / this.#pageBytes) + 1);
    const pages = this.#read(first, PAGE_HEADER_BYTES + bytes);
    if ((pages.getUint16(18, true) & OVERFLOW) === 0)
      throw new Error(`page ${first} should hold a large record`);
    const key = bytesAt(page, start, data);
    const record = bytesAt(pages, PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + bytes);
    if (isOurs && payloadOf(key, record) === undefined)
      throw new CorruptRecordError(this.#folder, nameOf(key));
    return bytes;
  }

  /** Pages that are in the file and in no other place of the tree. */
  #claim(first: number, count: number): void {
    if (first < 2 || first + count > this.#pages)
      throw new Error(`page ${first} is not in the file: it is cut short`);
    for (let number = first; number < first + count; number++) {
      const bit = 1 << (number & 7);
      if ((this.#visited[number >>> 3]! & bit) !== 0)
        throw new Error(`page ${number} is in two places of the tree`);
      this.#visited[number >>> 3]! |= bit;
    }
  }

  #read(number: number, bytes: number): DataView {
    const page = new DataView(new ArrayBuffer(bytes));
    if (readSync(this.#file, page, 0, bytes, number * this.#pageBytes) < bytes)
      throw new Error('it is cut short');
    if (page.getBigUint64(0, true) !== BigInt(number)) throw new Error(`page ${number} holds something else`);
    return page;
  }
}

function bytesAt(page: DataView, start: number, end: number): Uint8Array {
  return new Uint8Array(page.buffer, start, end - start);
}

function isBig(page: DataView, node: number): boolean {
  return (page.getUint16(node + 4, true) & BIG_DATA) !== 0;
}

/** How a key is called in errors; it may itself be damaged, or none of a record's. */
function nameOf(key: Uint8Array): string {
  try {
    return JSON.stringify(keyOf(key));
  } catch {
    return `the key ${Buffer.from(key).toString('hex')}`;
  }
}
