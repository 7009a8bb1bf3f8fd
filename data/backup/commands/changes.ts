import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { BinlogReader, summaryOf, type Transaction } from '../../../common/binlog/reader.ts';
import { FOLLOW_DATABASE, FOLLOWER_USER, UNSAFE_ROLE, USERS } from '../../../common/names.ts';
import { EXIT, print, UsageError } from '../../../common/terminal/command.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { Archive, binlogPath } from '../binlogs/archive.ts';
import { changedRows } from '../binlogs/changed-rows.ts';
import { type BinlogFile, type Catalog, filesOf, timeText } from '../repository/catalog.ts';
import type { Repository, Source } from '../repository/repository.ts';

/**
 * `backup changes` lists a transaction that deletes or updates at least this many bytes of one
 * table.
 */
const MANY_BYTES = 50_000;
/** The maximum number of characters to print of a statement. */
const SHOWN = 160;

/** Matches the names of holdfast's own databases, accounts and temporary tables. */
const OWN_NAME = new RegExp(
  `\\b(?:${[...Object.values(USERS), UNSAFE_ROLE, FOLLOWER_USER, FOLLOW_DATABASE].join('|')}|holdfast_(?:import|definer)_[0-9a-f]{12}\\w*)\\b`,
);

/** Whether holdfast ran a statement for its own purposes. When in doubt, it is the user's. */
function isOfHoldfast(statement: string, database: string): boolean {
  // An import replaces the user's tables with this statement.
  if (/^RENAME TABLE .*_old_\d+`/s.test(statement)) return false;
  // A definer or a body may name an account of holdfast, although the object is the user's.
  const [head = ''] = statement
    .replace(/DEFINER ?= ?\S+/, '')
    .split(/\b(?:BEGIN|FOR EACH ROW|DO|AS|COMMENT)\b|\(/i, 1);
  return OWN_NAME.test(head) || OWN_NAME.test(database);
}

/**
 * Describes a transaction that could be a mistake: DDL, or a bulk update or delete. Returns
 * undefined for ordinary writes.
 */
export async function suspicionOf(
  path: string,
  transaction: Transaction,
): Promise<string | undefined> {
  const { statement, database = '', payload, from, to } = transaction;
  if (statement !== undefined) {
    // Omit XA and FLUSH statements, and CREATE … IF NOT EXISTS, which the API service runs at each start.
    const isHarmless = /^(CREATE [^(]*IF NOT EXISTS|XA |FLUSH )/.test(statement);
    if (isHarmless || isOfHoldfast(statement, database)) return undefined;
    return (
      summaryOf(statement).slice(0, SHOWN) +
      (database === '' ? '' : `  (default database: ${database})`)
    );
  }
  if ((payload?.uncompressedBytes ?? to - from) < MANY_BYTES) return undefined;
  const many = [...(await changedRows(path, transaction))].filter(
    ([what, bytes]) => bytes >= MANY_BYTES && !OWN_NAME.test(what),
  );
  if (many.length === 0) return undefined;
  return many.map(([what, bytes]) => `${what}, ${Math.round(bytes / 1000)} KB of rows`).join('; ');
}

interface Options {
  /** Working directory of the backup process. */
  readonly directory: string;
  /** Opens the backup repository. Called only for binlogs that the working directory lacks. */
  readonly openRepository: () => Promise<Repository>;
  /**
   * Instructions for restoring to just before a transaction. The default shows the restore command
   * for a local stack.
   */
  readonly remedy?: string;
  /** The options that select this installation in a suggested command, with a leading space. */
  readonly flags?: string;
  readonly from: number;
  readonly to: number;
}

const filesFor = ({ sections }: Catalog, { from, to }: Options): readonly BinlogFile[] =>
  sections
    .flatMap(({ files }) => files)
    .filter((file) => file.to >= from && file.from <= to && file.from > 0);

/**
 * Limits each download to this size plus one file, because a week of binlogs may not fit in the
 * temporary directory.
 */
const BATCH_BYTES = 500_000_000;

/** Groups the paths of the binlogs into download batches. */
export function batchesOf(files: readonly BinlogFile[]): readonly (readonly string[])[] {
  let total = 0;
  const batches = Map.groupBy(files, ({ bytes }) => Math.floor((total += bytes) / BATCH_BYTES));
  return [...batches.values()].map((batch) => batch.map(({ name }) => binlogPath(name)));
}

const REMEDY = 'npx holdfast restore --data NEW_DIRECTORY --before GTID';
const IN_PLACE =
  'To bring back only a table, into the running cluster: npx holdfast restore table DATABASE.TABLE --before GTID';

/** Implements `holdfast backup changes`. */
export async function changes(options: Options): Promise<number> {
  const { from, to } = options;
  if (from > Math.min(to, Date.now())) {
    const why = from > to ? 'after --to' : 'in the future';
    throw new UsageError(
      `--from means ${timeText(from)}, which is ${why}. Give an earlier time, or add the date.`,
    );
  }
  const own = join(options.directory, 'archive');
  // If the local stack has an archive, read it instead of downloading from the repository.
  const found = Archive.isIn(own) ? await archived(own, options) : await fetched(options);
  for (const line of found) print(line);
  print(
    found.length === 0
      ? 'No DDL statements and no bulk updates or deletes were found in the archived binary logs of this period.'
      : 'To restore the data as it was before one of these transactions: ' +
          `${options.remedy ?? REMEDY}\n${IN_PLACE}${options.flags ?? ''}`,
  );
  return EXIT.ok;
}

/** Reads the local archive, and downloads only the binlogs that were offloaded from it. */
async function archived(directory: string, options: Options): Promise<readonly string[]> {
  let lines: readonly string[] = [];
  const all = filesFor(Archive.read(directory), options);
  for (const [snapshot, files] of Map.groupBy(all, (file) => file.snapshot)) {
    lines = lines.concat(
      snapshot === undefined
        ? await local(directory, files, options)
        : await downloaded(await options.openRepository(), snapshot, files, options),
    );
  }
  return lines;
}

/** Reads local binlogs, which the backup process may offload at any time. */
async function local(
  directory: string,
  files: readonly BinlogFile[],
  options: Options,
): Promise<readonly string[]> {
  let lines: readonly string[] = [];
  for (const file of files) {
    const found = await suspicionsIn(directory, [binlogPath(file.name)], options).catch(
      async (error: unknown) => {
        const now = filesOf(Archive.read(directory)).find(({ name }) => name === file.name);
        if (now?.snapshot === undefined) throw error;
        return await downloaded(await options.openRepository(), now.snapshot, [now], options);
      },
    );
    lines = lines.concat(found);
  }
  return lines;
}

async function fetched(options: Options): Promise<readonly string[]> {
  const repository = await options.openRepository();
  let lines: readonly string[] = [];
  for (const { catalog } of await repository.archived()) {
    const source = { binlogsOf: catalog.cluster };
    lines = lines.concat(await downloaded(repository, source, filesFor(catalog, options), options));
  }
  return lines;
}

async function downloaded(
  repository: Repository,
  source: Source,
  files: readonly BinlogFile[],
  options: Options,
): Promise<readonly string[]> {
  let lines: readonly string[] = [];
  for (const names of batchesOf(files)) {
    const directory = mkdtempSync(join(tmpdir(), 'holdfast-changes-'));
    try {
      await repository.restore(source, { directory, names }, new AbortController().signal);
      lines = lines.concat(await suspicionsIn(directory, names, options));
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }
  return lines;
}

async function suspicionsIn(
  directory: string,
  names: readonly string[],
  { from, to }: Options,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const path of names.map((name) => join(directory, name))) {
    for (const transaction of new BinlogReader(path).read()) {
      const { committedAt: at } = transaction;
      const text = at < from || at > to ? undefined : await suspicionOf(path, transaction);
      if (text === undefined) continue;
      lines.push(`${timeText(at)}  ${gtidOf(transaction)}  ${printable(text)}`);
    }
  }
  return lines;
}
