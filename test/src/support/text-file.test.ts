import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import { TextTooLargeError, UnreadableTextError } from '../../../src/errors.ts';
import {
  decodeText,
  linesOfStream,
  readTextFile,
  readTextStream,
  TEXT_BYTES_MAX,
} from '../../../src/support/text-file.ts';
import { Workplace } from '../cli/synod-process.ts';

const TEXT = 'start 3 1\nput 0 fruit crème brûlée\n';
const UTF16 = Buffer.from(TEXT, 'utf16le');

function decodeError(bytes: Buffer, name = 'f'): UnreadableTextError {
  try {
    decodeText(name, bytes);
  } catch (error) {
    if (error instanceof UnreadableTextError) return error;
    throw error;
  }
  throw new Error('expected decodeText to throw');
}

describe('reading text input', () => {
  const forms: readonly (readonly [what: string, bytes: Buffer])[] = [
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
    ['UTF-16', Buffer.concat([Buffer.from([0xff, 0xfe]), UTF16])],
    ['big-endian UTF-16', Buffer.concat([Buffer.from([0xff, 0xfe]), UTF16]).swap16()],
    ['text with CRLF line endings', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
    ['text with CR line endings', Buffer.from(TEXT.replaceAll('\n', '\r'))],
  ];
  for (const [what, bytes] of forms) {
    it(`decodes ${what}`, () => {
      expect(decodeText('f', bytes)).to.equal(TEXT);
    });
  }

  it('decompresses a file whose name ends with .gz', () => {
    expect(decodeText('f.gz', gzipSync(TEXT))).to.equal(TEXT);
    expect(decodeText('F.GZ', gzipSync(Buffer.from(`\uFEFF${TEXT}`, 'utf16le')))).to.equal(TEXT);
    expect(decodeError(gzipSync(TEXT).subarray(0, 30), 'f.gz').message).to.match(
      /^f.gz: .*corrupt gzip file/,
    );
  });

  it('keeps a replacement character in valid UTF-8', () => {
    expect(decodeText('f', Buffer.from('a\uFFFDb'))).to.equal('a\uFFFDb');
  });

  const others: readonly (readonly [what: string, bytes: Buffer, line: number])[] = [
    ['Windows-1252', Buffer.from(TEXT, 'latin1'), 2],
    ['a stray byte in UTF-8', Buffer.from([...Buffer.from(`é\n\n${TEXT}`), 0xe9]), 5],
    ['truncated UTF-16', Buffer.concat([Buffer.from([0xff, 0xfe]), UTF16.subarray(0, 9)]), 1],
    ['UTF-16 without a byte order mark', UTF16, 1],
    ['UTF-32', Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), 1],
    ['a zip archive', Buffer.from('PK\x03\x04\x14\0'), 1],
    ['gzip under another name', gzipSync(TEXT), 1],
  ];
  for (const [what, bytes, line] of others) {
    it(`rejects ${what}, and names the line and the remedies`, () => {
      const error = decodeError(bytes);
      expect(error.code).to.equal('SYNOD_UNREADABLE_TEXT');
      expect(error.message).to.match(new RegExp(`^f:${line}: this line is not UTF-8.*iconv.*compressed`));
    });
  }

  it('rejects input over the size limit, also after decompression', async () => {
    const chunk = Buffer.alloc(TEXT_BYTES_MAX / 4 + 1, ' ');
    const error = await readTextStream('f', Readable.from([chunk, chunk, chunk, chunk])).catch(
      (cause) => cause,
    );
    expect(error).to.be.instanceOf(TextTooLargeError);
    expect(error.message).to.match(/^f: the file exceeds the limit of \d+ MiB/);
    expect(
      decodeError(gzipSync(Buffer.concat([chunk, chunk, chunk, chunk]), { level: 1 }), 'f.gz'),
    ).to.be.instanceOf(TextTooLargeError);
  });

  it('yields the same lines from a stream regardless of chunk boundaries', async () => {
    const lines = ['start 3 1', '', 'put 0 fruit crème brûlée', 'end'];
    for (const end of ['\n', '\r\n', '\r'])
      for (const encoding of ['utf8', 'utf16le'] as const)
        for (const size of [2, 3, 7, 1000]) {
          const bytes = Buffer.from(`\uFEFF${lines.join(end)}`, encoding);
          const pieces = Array.from({ length: Math.ceil(bytes.length / size) }, (_, index) =>
            bytes.subarray(index * size, (index + 1) * size),
          );
          const read: string[] = [];
          for await (const line of linesOfStream(Readable.from(pieces))) read.push(line);
          expect(read).to.deep.equal(lines);
        }
    const mixed = [];
    for await (const line of linesOfStream(Readable.from([Buffer.from('a\nGrüße\nb', 'latin1')])))
      mixed.push(line);
    expect(mixed).to.deep.equal(['a', undefined, 'b']);
  });

  it('reads a file and strips its byte order mark', async () => {
    using workplace = new Workplace();
    expect(await readTextFile(workplace.file('a.test', `\uFEFF${TEXT}`))).to.equal(TEXT);
  });
});
