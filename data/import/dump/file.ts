import { createReadStream } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { Problem } from '../../../common/errors/problem.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import { encodingOf } from '../../../common/values/decode-text.ts';
import { Refusal } from '../errors.ts';

const CHUNK_BYTES = 256 * 1024;
const HEAD_BYTES = 4096;
const GZIP = '\x1f\x8b';

const OTHER_FORMATS: readonly (readonly [magic: string, offset: number, advice: string])[] = [
  ['PK\x03\x04', 0, 'a ZIP archive. If it has one SQL file: unzip -p FILE | holdfast import -'],
  ['BZh', 0, 'compressed with bzip2. Decompress it: bzip2 -dc FILE | holdfast import -'],
  ['\xfd7zXZ', 0, 'compressed with xz. Decompress it: xz -dc FILE | holdfast import -'],
  ['\x28\xb5\x2f\xfd', 0, 'compressed with zstd. Decompress it: zstd -dc FILE | holdfast import -'],
  ['7z\xbc\xaf', 0, 'a 7-Zip archive. Extract the dump first'],
  ['ustar', 257, 'a tar archive. If it has one SQL file: tar -xOf FILE | holdfast import -'],
  [GZIP, 0, 'compressed with gzip twice. Decompress it once: gzip -dc FILE | holdfast import -'],
  ['<?xml', 0, 'XML. Dump the database as SQL, without --xml'],
  ['SQLite format', 0, 'an SQLite database. Only SQL dumps of MySQL can be imported'],
  ['PGDMP', 0, 'a PostgreSQL dump. Only SQL dumps of MySQL can be imported'],
];

const OPEN_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file. Check the path',
  EACCES: 'permission denied. Make it readable for this user',
  ENOSPC: `it is copied to ${tmpdir()}, which is full. Set TMPDIR to a larger directory`,
};

/** A dump that can be read several times. Text is returned as latin1, one character per byte. */
export class DumpFile {
  readonly #handle: FileHandle;
  readonly #size: number;
  #position = 0;
  #checksum: number | undefined;
  /** The first bytes of the text, once reading has begun. */
  head = '';

  private constructor(handle: FileHandle, size: number) {
    this.#handle = handle;
    this.#size = size;
  }

  /**
   * Opens a dump. A pipe is copied to a temporary file.
   * @param path `-` for standard input
   * @throws Refusal if the file cannot be read
   */
  static open(path: string): Promise<DumpFile> {
    return DumpFile.#of(seekable(path), path);
  }

  /** Copies a generated dump to a temporary file. */
  static from(chunks: AsyncIterable<Buffer>): Promise<DumpFile> {
    return DumpFile.#of(spooled(chunks), 'the dump');
  }

  static async #of(opening: Promise<FileHandle>, path: string): Promise<DumpFile> {
    try {
      const handle = await opening;
      return new DumpFile(handle, (await handle.stat()).size);
    } catch (cause) {
      if (cause instanceof Problem || cause instanceof UsageError) throw cause;
      const { code = '', message } = cause as NodeJS.ErrnoException;
      throw new Refusal(`Cannot read ${path}: ${OPEN_ERRORS[code] ?? message}.`, { cause });
    }
  }

  /** The progress of the current pass over the file, such as `42% of 310.5 MB`. */
  get progress(): string {
    const percent = Math.floor((100 * this.#position) / Math.max(this.#size, 1));
    const [size, unit] = this.#size < 1e6 ? [this.#size / 1e3, 'kB'] : [this.#size / 1e6, 'MB'];
    return `${percent}% of ${size.toFixed(1)} ${unit}`;
  }

  /**
   * Reads the SQL text from the beginning.
   * @throws Refusal if the file cannot be decoded, or has changed since the first pass
   */
  async *text(): AsyncGenerator<string> {
    let decode: Decoder | undefined;
    for await (const chunk of this.#decompressed()) {
      const isFirst = decode === undefined;
      decode ??= decoderFor(chunk);
      const text = decode(chunk);
      if (isFirst) this.head = text.slice(0, HEAD_BYTES);
      yield text;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle.close();
  }

  async *#decompressed(): AsyncGenerator<Buffer> {
    const { buffer } = await this.#handle.read(Buffer.alloc(GZIP.length), 0, GZIP.length, 0);
    if (buffer.toString('latin1') !== GZIP) return yield* this.#raw();
    try {
      return yield* pipeline(this.#raw(), createGunzip({ chunkSize: CHUNK_BYTES }), () => {});
    } catch (cause) {
      if (cause instanceof Refusal) throw cause;
      const text = `The gzip file is truncated or corrupt (${(cause as Error).message}).`;
      throw new Refusal(`${text} Copy or create the dump again.`, { cause });
    }
  }

  async *#raw(): AsyncGenerator<Buffer> {
    let checksum = 0;
    for (let position = 0; ;) {
      const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
      const { bytesRead } = await this.#handle.read(buffer, 0, CHUNK_BYTES, position);
      if (bytesRead === 0) break;
      position += bytesRead;
      this.#position = position;
      checksum = crc32(buffer.subarray(0, bytesRead), checksum);
      yield buffer.subarray(0, bytesRead);
    }
    this.#checksum ??= checksum;
    if (checksum !== this.#checksum)
      throw new Refusal('The file changed after it was checked. Wait until it is complete.');
  }
}

async function seekable(path: string): Promise<FileHandle> {
  if (path === '-') {
    if (process.stdin.isTTY) throw new Refusal('Standard input is a terminal. Name a file.');
    return await spooled(process.stdin);
  }
  const found = await stat(path);
  if (found.isDirectory()) {
    throw new Refusal(
      `${path} is a directory. Name one SQL file, or concatenate those of one database in the order in which they must run: ` +
        'cat schema.sql data.sql | holdfast import -',
    );
  }
  return found.isFile() ? await open(path) : await spooled(createReadStream(path));
}

/** Copies a stream to an unlinked temporary file, which is freed even if the process crashes. */
async function spooled(stream: AsyncIterable<Buffer>): Promise<FileHandle> {
  const directory = await mkdtemp(join(tmpdir(), 'holdfast-import-'));
  const handle = await open(join(directory, 'dump'), 'w+', 0o600);
  await rm(directory, { recursive: true });
  for await (const chunk of stream) await handle.writeFile(chunk);
  return handle;
}

type Decoder = (chunk: Buffer) => string;

/** Recognizes the format by the first chunk. */
function decoderFor(first: Buffer): Decoder {
  const head = first.toString('latin1', 0, HEAD_BYTES);
  const other = OTHER_FORMATS.find(([magic, offset]) => head.startsWith(magic, offset));
  if (other !== undefined) throw new Refusal(`The file is ${other[2]}`);
  if (/^[^\r\n]*\r[^\n]+$/.test(head) && head.split('\r').length > 3)
    throw new Refusal('The file has CR line endings. Save it with LF or CRLF.');
  const encoding = encodingOf(first);
  if (encoding !== 'utf-8') return utf16(encoding);
  if (head.slice(0, 2).includes('\0'))
    throw new Refusal('The file is binary, or UTF-16 without a byte order mark. Save it as UTF-8.');
  return (chunk) => chunk.toString('latin1');
}

/**
 * Decodes UTF-16, but accepts only ASCII characters. PowerShell writes such files after decoding a
 * program's output with the console's code page, which corrupts all non-ASCII characters.
 */
function utf16(encoding: string): Decoder {
  const decoder = new TextDecoder(encoding);
  return (chunk) => {
    const text = decoder.decode(chunk, { stream: true });
    const found = /[\u0080-\uffff].{0,20}/s.exec(text);
    if (found === null) return text;
    throw new Refusal(
      'The file is UTF-16, as written by ">" in PowerShell, which corrupts binary ' +
        `data and non-ASCII text such as "${found[0]}". Dump again with mysqldump --result-file=` +
        'FILE. If the text is intact: iconv -f UTF-16 -t UTF-8 FILE | holdfast import -',
    );
  };
}
