import { constants } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import type { HistoryEntry } from './entry.ts';
import { bounded, identityOf, KEPT } from './retention.ts';
import { parseEntry, type StoredHistory, type UpdateHistory } from './stored.ts';

/*
 * The history on a local disk: a preallocated file of slots, each a line `CHECKSUM SEQUENCE JSON`
 * that is padded with spaces. Recording needs no new disk blocks, so it works on a full disk. A
 * changed entry goes to an unused slot, so a torn write cannot destroy its earlier version.
 */

const SLOT_BYTES = 1024;
const SPARE_SLOTS = 100;
const SLOTS = KEPT.failovers + KEPT.others + SPARE_SLOTS;
const BLANK = `${' '.repeat(SLOT_BYTES - 1)}\n`;

interface Slot {
  readonly index: number;
  /** Grows with each write. 0 for a slot without an entry. */
  readonly sequence: number;
  readonly entry?: HistoryEntry;
  readonly isDamaged?: true;
}

const checksum = (text: string): string => crc32(text).toString(16).padStart(8, '0');

function slotsIn(bytes: Buffer): readonly Slot[] {
  return Array.from({ length: SLOTS }, (_, index): Slot => {
    const line = bytes.toString('utf8', index * SLOT_BYTES, (index + 1) * SLOT_BYTES).trimEnd();
    // After a power loss, blocks that were allocated but not written read as zeros.
    if (line.replaceAll('\0', '') === '') return { index, sequence: 0 };
    const [, sum, body = '', sequence, json = ''] = /^(\w{8}) ((\d+) (.*))$/s.exec(line) ?? [];
    const entry = sum === checksum(body) ? parseEntry(json) : undefined;
    if (entry === undefined) return { index, sequence: 0, isDamaged: true };
    return { index, sequence: Number(sequence), entry };
  }).sort((a, b) => a.sequence - b.sequence);
}

function contentOf(slots: readonly Slot[]): StoredHistory {
  const written = slots.flatMap(({ entry }) => entry ?? []);
  const latest = new Map(written.map((entry) => [identityOf(entry), entry]));
  const damaged = slots.filter(({ isDamaged }) => isDamaged).length;
  return { entries: bounded([...latest.values()]), damaged };
}

function lineOf(entry: HistoryEntry, sequence: number): Buffer {
  const body = `${sequence} ${JSON.stringify(entry)}`;
  const line = Buffer.from(BLANK);
  line.write(`${checksum(body)} ${body}`, 0, SLOT_BYTES - 1);
  return line;
}

/** Reads a history file. A missing file is an empty history. */
export async function readHistoryFile(path: string): Promise<StoredHistory> {
  const read = async (): Promise<StoredHistory> => contentOf(slotsIn(await readFile(path)));
  try {
    const content = await read();
    // A slot that is being written looks damaged.
    return content.damaged === 0 ? content : await read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return { entries: [], damaged: 0 };
  }
}

/** Returns the writer of a history file, which it creates if necessary. A file has one writer. */
export const historyFile =
  (path: string): UpdateHistory =>
  async (change) => {
    await using file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    const bytes = await file.readFile();
    const slots = slotsIn(bytes);
    const entries = change(contentOf(slots));
    const write = async (index: number, lines: Buffer): Promise<void> => {
      const { bytesWritten } = await file.write(lines, 0, lines.length, index * SLOT_BYTES);
      if (bytesWritten < lines.length) throw new Error(`The disk of ${path} is full`);
    };

    for (const { index, isDamaged } of slots)
      if (isDamaged) await file.write(BLANK, index * SLOT_BYTES);
    // A failed allocation is repeated at the next update. The existing slots remain usable.
    if (bytes.length < SLOTS * SLOT_BYTES)
      await file.write(BLANK.repeat(SLOTS).slice(bytes.length), bytes.length).catch(() => {});

    const unwritten = new Set(entries);
    const unused = slots.filter(({ entry }) => entry === undefined || !unwritten.delete(entry));
    let sequence = slots.at(-1)?.sequence ?? 0;
    for (const [position, entry] of [...unwritten].entries())
      await write(unused[position]?.index ?? SLOTS, lineOf(entry, (sequence += 1)));
    await file.datasync();
    return entries;
  };
