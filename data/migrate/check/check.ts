import type { Platform } from '../../../common/config/kinds.ts';
import { Refused, Rejected } from '../errors.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';
import { accounts } from './accounts.ts';
import { extensions } from './compare/extensions.ts';
import { globals, versions } from './compare/variables.ts';
import { blocker, type Finding, SEVERITIES } from './finding.ts';
import { fullText } from './fulltext.ts';
import { generatedValues } from './generated.ts';
import { readGrants } from './grants.ts';
import { encryption, logIn } from './login.ts';
import { lossyDefaults, lossyLabels } from './lossy-definitions.ts';
import { hashes, idleEvents, references } from './objects.ts';
import { rehearsal } from './rehearse/rehearse.ts';
import { replicas } from './replicas.ts';
import { chosenDatabases, foreignKeys, isReserved, tables } from './schema.ts';
import {
  binaryLog,
  filters,
  leniency,
  preparedTransactions,
  replication,
  role,
} from './settings.ts';
import { spatialSearches } from './spatial.ts';
import type { Inspection, Subject, Variables } from './subject.ts';

export interface Report {
  /** The findings, the most severe first. */
  readonly findings: readonly Finding[];
  /** GRANT statements for all privileges that the source's account needs. */
  readonly grants: readonly string[];
  readonly missingGrants: readonly string[];
}

interface Servers {
  readonly source: Server;
  readonly cluster: Server;
  readonly otherShards?: readonly Server[] | undefined;
  /** Where the cluster runs. Default: local. */
  readonly platform?: Platform;
  /** Whether the migration has started, so that the cluster has its databases and accounts. */
  readonly isStarted?: boolean;
}

const INSPECTIONS: Readonly<Record<string, Inspection>> = {
  'the connection': encryption,
  "the server's role": role,
  replication,
  replicas,
  'the binary log': binaryLog,
  'binary log filters': filters,
  'replication settings': leniency,
  'XA transactions': preparedTransactions,
  versions,
  'global variables': globals,
  'plugins and components': extensions,
  databases: chosenDatabases,
  tables,
  'generated columns': generatedValues,
  'FULLTEXT indexes': fullText,
  'SPATIAL indexes': spatialSearches,
  defaults: lossyDefaults,
  'ENUM and SET values': lossyLabels,
  'foreign keys': foreignKeys,
  events: idleEvents,
  'stored objects': references,
  'hash functions': hashes,
  accounts,
  'the schema and the statements': rehearsal,
};

/**
 * The oldest supported source version. 8.0.22 added ALTER DATABASE … READ ONLY, with which the
 * cutover stops writes on the source.
 */
const OLDEST_VERSION = 80_022;
const TIMEOUT_MS = 120_000;
const PROGRESS_MS = 3000;

/**
 * Finds what would block a migration, or break the application after it. It only reads from the
 * source. On the cluster, it creates and drops scratch databases.
 * @throws Refused if the source cannot be read
 */
export async function check(
  servers: Servers,
  selection: Selection,
  signal: AbortSignal,
  onProgress?: (text: string) => void,
): Promise<Report> {
  const timeout = new AbortController();
  using timer = setTimeout(() => timeout.abort(), TIMEOUT_MS);
  let reportedAt = performance.now();
  const report = (text: string): void => {
    timer.refresh();
    if (performance.now() - reportedAt < PROGRESS_MS) return;
    reportedAt = performance.now();
    onProgress?.(text);
  };
  try {
    return await examine(servers, selection, AbortSignal.any([signal, timeout.signal]), report);
  } catch (cause) {
    if (!timeout.signal.aborted) throw cause;
    throw new Refused(
      `The check made no progress for ${TIMEOUT_MS / 1000} s. Make sure that both sides respond, then retry.`,
      { cause },
    );
  }
}

async function examine(
  servers: Servers,
  selection: Selection,
  signal: AbortSignal,
  report: Subject['report'],
): Promise<Report> {
  using source = await logIn(servers.source, signal);
  using cluster = await MigrationSession.open(servers.cluster, signal);
  const [there, here] = await Promise.all([variablesOf(source), variablesOf(cluster)]);
  const version = versionOf(there);
  if (
    /mariadb|tidb|vitess/i.test(there['version'] ?? '') ||
    version < OLDEST_VERSION ||
    version >= 100_000
  ) {
    const problem = `The source is version ${there['version']}, and only MySQL 8.0.22 to 9.x can be followed.`;
    return {
      findings: [
        blocker(problem, 'Move a dump with npx holdfast import, or upgrade an older MySQL first.'),
      ],
      grants: [],
      missingGrants: [],
    };
  }
  await source.query('SET lock_wait_timeout = 5');
  const chosen = {
    ...selection,
    databases: selection.databases.filter((name) => !isReserved(name)),
  };
  const { all, missing } = await readGrants(source, chosen, version);
  const { otherShards = [], platform = 'local', isStarted = false } = servers;
  const findings = [
    ...selection.databases
      .filter(isReserved)
      .map((name) =>
        blocker(
          `The database ${name} belongs to MySQL or to holdfast.`,
          "Choose only applications' databases.",
        ),
      ),
    ...(await inspect({
      ...chosen,
      source,
      cluster,
      otherShards,
      version,
      there,
      here,
      missingGrants: missing,
      platform,
      isStarted,
      report,
      signal,
    })),
  ];
  return {
    findings: findings.toSorted(
      (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
    ),
    grants: all,
    missingGrants: missing,
  };
}

/** Runs all inspections. A MySQL error in one does not prevent the others from running. */
async function inspect(subject: Subject): Promise<readonly Finding[]> {
  const { missingGrants } = subject;
  const findings: Finding[] = [];
  if (missingGrants.length > 0)
    findings.push(
      blocker(
        "The source's account lacks privileges, and what it cannot see is not checked yet.",
        'Run the GRANT statements below on the source, then check again.',
      ),
    );
  for (const [name, inspection] of Object.entries(INSPECTIONS)) {
    if (subject.isStarted && [chosenDatabases, accounts].includes(inspection)) continue;
    subject.report(`checking ${name}`);
    try {
      findings.push(...(await inspection(subject)));
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
      if (missingGrants.length === 0)
        findings.push(
          blocker(`Cannot check ${name}. ${error.message}`, 'Fix the cause, then check again.'),
        );
    }
  }
  return findings;
}

async function variablesOf(session: MigrationSession): Promise<Variables> {
  const rows =
    await session.query<Record<'Variable_name' | 'Value', string>>('SHOW GLOBAL VARIABLES');
  return Object.fromEntries(rows.map((row) => [row.Variable_name, row.Value]));
}

function versionOf({ version = '' }: Variables): number {
  const [major = 0, minor = 0, patch = 0] = version.split(/\D/).map(Number);
  return major * 10_000 + minor * 100 + patch;
}
