import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Dependencies } from '../../catalog/dependent-tables.ts';
import { accessesIn, featuresOf, overridesIn, type Access } from '../../decide/schema/accesses.ts';
import {
  exposuresOf,
  EXPRESSIONS,
  OF_SQL_MODE,
  OPENED,
  UNLOGGED_VARIABLES,
} from '../../decide/schema/unlogged-variables.ts';
import { onlyDefines, schemasOf, type HiddenSql } from '../../decide/statements/hidden-sql.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import { untilChange } from '../../members/primary.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { signal, sqlOf, type Command } from '../commands/command.ts';
import type { RecoveryCoordinator } from '../recovery/coordinator.ts';

/*
 * Replicas evaluate DDL, generated columns and CHECK constraints again, with the global values of
 * some variables. If the session's values differ, the replicas can store other data, or stop.
 */

const RETRY_MS = 250;
const GLOBALS_MS = 60_000;

const refusal = (message: string): Command => signal(ERRNO.notSupported, '42000', message);
const UNKNOWN = refusal(
  "Cannot read the table definitions to check them against this session's variables. Retry the statement",
);

const FILLS_TABLE = refusal(
  'Replicas could use another time_zone for the expressions of this table. Create it empty, and then use INSERT ... SELECT',
);

/** Reads the list of tables, and waits through a failover like any other statement. */
async function readDependencies(
  coordinator: RecoveryCoordinator,
): Promise<Dependencies | undefined> {
  const { dependentTables, topology, holdMs } = coordinator.connector.context;
  // Readers do not wait for a primary, and no DDL runs without one.
  if (coordinator.connector.identity.isReadOnly && topology.primary() === undefined)
    return dependentTables.youngerThan(Infinity);
  const endsAt = performance.now() + holdMs;
  do {
    await coordinator.settled();
    try {
      return await dependentTables.read();
    } catch {
      await untilChange(topology, RETRY_MS);
    }
  } while (performance.now() < endsAt);
  return undefined;
}

/** The tables that a command's own text may access. */
async function ownAccesses(
  { link, recorder: { state } }: RecoveryCoordinator,
  command: Command,
  statement: Statement,
): Promise<readonly Access[]> {
  const { kind, names } = statement;
  const schemas = schemasOf(statement, state.schema.toString());
  if (kind === 'read' || kind === 'write')
    return [{ defines: [], evaluates: kind === 'write' ? EXPRESSIONS : OPENED, names, schemas }];
  if (onlyDefines(statement)) return [];
  const accesses: Access[] = [];
  for (const exposure of exposuresOf(sqlOf(command), state.dialectOn(link.backend.version))) {
    accesses.push({ ...exposure, schemas });
    await nextTurn();
  }
  return accesses;
}

/** Refuses a CREATE TABLE … SELECT that needs the time zone, because no marker can precede its rows. */
export async function refusalForFilling(
  coordinator: RecoveryCoordinator,
  command: Command,
  statement: Statement,
  hidden: HiddenSql,
): Promise<Command | undefined> {
  const creates = [statement, hidden, ...hidden.programs].some(({ names }) => names.has('create'));
  if (statement.kind !== 'other' || !creates) return undefined;
  const accesses = [
    ...(await ownAccesses(coordinator, command, statement)),
    ...accessesIn(hidden, statement, []),
  ];
  return accesses.some(({ defines }) => defines.includes('zone')) ? FILLS_TABLE : undefined;
}

/**
 * Checks that the replicas would reproduce a command, and later writes, despite the session's
 * variables and those that the command may set.
 * @param statement what the command runs or, if it has no `statement` of its own, only prepares
 * @returns undefined if so; otherwise a command that raises an error, to run instead
 * @throws the same errors as {@link RecoveryCoordinator.settled}
 */
export async function refusalForVariables(
  coordinator: RecoveryCoordinator,
  command: Command,
  statement: Statement,
  hidden: HiddenSql,
): Promise<Command | undefined> {
  const { identity, context } = coordinator.connector;
  const { state } = coordinator.recorder;
  const { unlogged } = state.snapshot.settings;
  const overrides = new Set([...(statement.overrides ?? []), ...overridesIn(hidden)]);
  const differs = (name: string, list: Dependencies | undefined): boolean =>
    unlogged.has(name) && (list === undefined || unlogged.get(name) !== String(list.globals[name]));
  // A read with the global values does not wait for a listing.
  const known =
    statement.kind === 'read' ? context.dependentTables.youngerThan(GLOBALS_MS) : undefined;
  const onlyOpens = identity.isReadOnly || command.statement === undefined;
  const suspects = [...UNLOGGED_VARIABLES].filter(
    ([name, feature]) =>
      (overrides.has(name) || differs(name, known)) && (!onlyOpens || OPENED.includes(feature)),
  );
  if (suspects.length === 0) return undefined;
  const accesses = [
    ...(await ownAccesses(coordinator, command, statement)),
    ...accessesIn(hidden, statement, schemasOf(statement, state.schema.toString())),
  ].filter(({ defines, evaluates }) =>
    suspects.some(([, feature]) => defines.includes(feature) || evaluates.includes(feature)),
  );
  if (accesses.length === 0) return undefined;
  // DDL is rare enough to wait for a current list.
  if (statement.kind === 'ddl') context.dependentTables.invalidate();
  const dependencies = await readDependencies(coordinator);
  if (dependencies === undefined) return UNKNOWN;
  const features = new Set(accesses.flatMap((access) => featuresOf(access, dependencies.tables)));
  for (const [name, feature] of suspects) {
    if (!features.has(feature)) continue;
    const variable = OF_SQL_MODE.has(name) ? 'sql_mode' : name;
    if (differs(name, dependencies) && statement.overrides?.includes(name) !== true)
      return refusal(
        `Replicas would apply this with the global ${variable}. SET it to DEFAULT, or change it in mysql.config`,
      );
    if (overrides.has(name))
      return refusal(
        `Replicas would apply this with the global ${variable}. Do not set it within this query or its programs`,
      );
  }
  return undefined;
}
