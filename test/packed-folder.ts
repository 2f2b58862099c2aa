import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';

/** Writes the files of a data folder, except for its locks, as a fixture for {@link unpackFolder}. */
export function packFolder(folder: string, fixture: string, metadata: object = {}): void {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (path) => statSync(join(folder, path)).isFile() && !/lock/.test(path),
  );
  const files = Object.fromEntries(paths.map((path) => [path, readFileSync(join(folder, path))]));
  writeFileSync(fixture, brotliCompressSync(pack({ files, ...metadata })));
}

/**
 * Extracts a `.br` fixture into a folder. A fixture is Brotli-compressed msgpack: either an object that maps
 * paths to file contents, or an object with that map in `files`, next to metadata.
 * @param transform Changes the content of a file before it is written.
 * @returns The metadata, which is empty if the fixture has none.
 */
export function unpackFolder<Metadata extends object = object>(
  fixture: URL,
  folder: string,
  transform: (path: string, content: Buffer) => Buffer | string = (_, content) => content,
): Metadata {
  const packed = unpack(brotliDecompressSync(readFileSync(fixture)));
  const { files, ...metadata } = 'files' in packed ? packed : { files: packed };
  for (const [path, content] of Object.entries<Uint8Array>(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), transform(path, Buffer.from(content)));
  }
  return metadata as Metadata;
}
