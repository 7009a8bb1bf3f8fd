import { isDeepStrictEqual } from 'node:util';
import { storedName } from '../../../../common/mysql/stored-names.ts';
import type { Fingerprints } from '../../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { quoted } from '../../../../common/sql/quote.ts';
import { readDatabases, readObjects, type SchemaObject } from '../../copy/objects.ts';
import { systemZoneOn } from '../../copy/time-zone.ts';
import { MigrationSession } from '../../session.ts';
import { SHOW_ALL_COLUMNS } from '../../snapshot/begin.ts';
import { definitionsOf } from '../../snapshot/definitions.ts';
import { blocker, type Finding, warning } from '../finding.ts';
import { changeOrDrop } from '../remedies.ts';
import { databasesOn } from '../schema.ts';
import type { Inspection, Subject } from '../subject.ts';
import { readDigests } from './digests.ts';
import { documentedLimits } from './limits.ts';
import { rehearseObjects, remedyFor } from './objects.ts';
import { withScratch } from './scratch.ts';
import { rehearseStatements } from './statements.ts';

interface Schema {
  readonly objects: readonly SchemaObject[];
  readonly unreadable: readonly Finding[];
  /** The definitions from before the objects were read. */
  readonly definitions: Fingerprints;
}

/** The errors for a table, routine, trigger or event that has just been dropped. */
const DROPPED = new Set([1146, 1305, 1360, 1539]);
/** The fingerprints that depend on neither the name of the database nor an adapted definition. */
const COMPARABLE = /^(?:columns|partitions|check|trigger) /;

async function readSchema({
  source,
  cluster,
  databases,
  signal,
  report,
}: Subject): Promise<Schema> {
  const definitions = await definitionsOf(source, databases);
  using reader = await MigrationSession.open(source.server, signal);
  await reader.query(`${SHOW_ALL_COLUMNS}, lock_wait_timeout = 5`);
  await reader.query('BEGIN');
  const unreadable: Finding[] = [];
  const objects = await readObjects(reader, databases, await systemZoneOn(cluster, source), {
    onProgress: (count) => report(`reading the schema: object ${count}`),
    onError(type, path, error) {
      if ('errno' in error && DROPPED.has(error.errno)) return;
      if (type === 'TABLE') throw error;
      const subject = 'errno' in error ? `Cannot read the ${type.toLowerCase()} ${path}. ` : '';
      unreadable.push(blocker(subject + error.message, changeOrDrop(type, path)));
    },
  });
  return { objects, unreadable, definitions };
}

/**
 * Creates the schema in scratch databases of the cluster, as the copy will, and prepares the
 * source's statements there.
 */
export const rehearsal: Inspection = async (whole) => {
  const { source, cluster, there, signal, report } = whole;
  const taken = whole.isStarted ? [] : await databasesOn(cluster);
  const schemata = (await readDatabases(source, whole.databases)).filter(
    ({ name }) => !taken.includes(name),
  );
  if (whole.missingGrants.length > 0 || schemata.length === 0) return [];
  const databases = schemata.map(({ name }) => name);
  const subject = { ...whole, databases };
  const { digests, gaps } = await readDigests(subject);
  const { objects, unreadable, definitions } = await readSchema(subject);
  const findings = [...gaps, ...unreadable, ...(await documentedLimits(subject, objects, digests))];

  // DDL on the source during the rehearsal must not cause a false alarm.
  let latest: Fingerprints | undefined;
  const isCurrent = async (): Promise<boolean> =>
    isDeepStrictEqual(definitions, (latest ??= await definitionsOf(source, databases)));

  await withScratch(cluster.server, signal, async (session, prefix) => {
    const stored = (name: string): string =>
      storedName(name, there['lower_case_table_names'] !== '0');
    const names = new Map(databases.map((name, at) => [stored(name), `${prefix}${at}`]));
    const original = (text: string, format: (name: string) => string = String): string =>
      text.replaceAll(new RegExp(`\`?${prefix}(\\d+)\`?`, 'g'), (_, at) =>
        format(databases[Number(at)] ?? ''),
      );
    const stage = {
      session,
      report,
      scratchOf: (name: string) => names.get(stored(name)),
      nowhere: `${prefix}none`,
    };
    for (const [at, { collation }] of schemata.entries())
      await session.query(`CREATE DATABASE ${prefix}${at} COLLATE ${quoted(collation)}`);

    const failures = await rehearseObjects(objects, stage);
    const lacksTable = failures.keys().some(({ type }) => type === 'TABLE');
    for (const [object, { errno, message }] of failures) {
      const problem = `Cannot create the ${object.type.toLowerCase()} ${object.path}. ${original(message)}`;
      if (lacksTable && DROPPED.has(errno))
        findings.push(blocker(problem, 'Fix the tables first.'));
      else if (['VIEW', 'TRIGGER'].includes(object.type) && !(await isCurrent()))
        findings.push(warning(problem, 'DDL ran on the source during the check. Check again.'));
      else findings.push(blocker(problem, remedyFor(object)));
    }
    for (const [key, hash] of await definitionsOf(session, [...names.values()])) {
      const what = original(key, quoted);
      if (
        failures.size === 0 &&
        COMPARABLE.test(what) &&
        definitions.get(what) !== hash &&
        (await isCurrent())
      )
        findings.push(
          blocker(
            `The cluster stores another definition of the ${what}.`,
            'Recreate or change it on the source, in a session that uses utf8mb4.',
          ),
        );
    }

    latest = undefined;
    const isComplete = async (): Promise<boolean> =>
      failures.size + unreadable.length === 0 && (await isCurrent());
    findings.push(...(await rehearseStatements(digests, subject, { ...stage, isComplete })));
    report('removing the rehearsed schema');
  });
  return findings;
};
