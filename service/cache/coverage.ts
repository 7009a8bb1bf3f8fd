import type { Logger } from 'pino';
import type { Row } from '../../common/mysql-client/index.ts';

/** The names of a table's change feed triggers: `TABLE_insert` and so on. */
export const triggerNames = (table: string): readonly string[] =>
  ['insert', 'first', 'update', 'delete'].map((suffix) => `${table}_${suffix}`);

/**
 * A stored procedure that lists the triggers. It runs with its definer's privileges, because
 * listing triggers needs the TRIGGER privilege, which the service account must not have.
 */
export const TRIGGERS_PROCEDURE = `CREATE PROCEDURE IF NOT EXISTS list_triggers_v1()
  READS SQL DATA SQL SECURITY DEFINER
  BEGIN
    SELECT event_object_table AS tableName, trigger_name AS name, created AS createdAt
    FROM information_schema.triggers WHERE trigger_schema = DATABASE();
  END`;

export const LIST_TRIGGERS = 'CALL list_triggers_v1()';

/**
 * Returns the creation times of a table's change feed triggers, joined into one string.
 * @param triggers the result of {@link LIST_TRIGGERS}
 * @returns undefined if a trigger is missing
 */
export function triggerTimes(table: string, triggers: readonly Row[]): string | undefined {
  const times = triggerNames(table).map(
    (name) =>
      triggers.find((row) => row['tableName'] === table && row['name'] === name)?.['createdAt'],
  );
  return times.includes(undefined) ? undefined : times.map(String).join();
}

const PROBLEMS = {
  triggers:
    'lacks its change feed triggers. To restore them, run the migrations: "npx holdfast stop' +
    ' && npx holdfast start", or on Kubernetes "kubectl rollout restart deployment/operator"',
  cascade:
    'has a foreign key with CASCADE or SET NULL, whose changes fire no trigger. To cache it,' +
    ' change the foreign key to RESTRICT',
} as const;

interface State {
  readonly times: string | undefined;
  readonly problem: keyof typeof PROBLEMS | undefined;
}

/**
 * Tracks the tables whose changes may be missing from the change feed. Responses from those tables
 * must not be cached.
 */
export class Coverage {
  readonly #log: Pick<Logger, 'info' | 'warn'>;
  readonly #states = new Map<string, State>();

  constructor(log: Pick<Logger, 'info' | 'warn'>) {
    this.#log = log;
  }

  covers(table: string): boolean {
    return this.#states.get(table)?.problem === undefined;
  }

  /**
   * Records whether the change feed captures all changes to a table.
   * @param triggers the result of {@link LIST_TRIGGERS}
   * @param cascades whether a foreign key can change the table's rows
   * @returns true when changes may have been missed since the last call
   */
  update(table: string, triggers: readonly Row[], cascades: boolean): boolean {
    const before = this.#states.get(table);
    const times = triggerTimes(table, triggers);
    const problem = times === undefined ? 'triggers' : cascades ? 'cascade' : undefined;
    this.#states.set(table, { times, problem });
    if (problem === before?.problem) return times !== before?.times;
    if (problem === undefined) this.#log.info({ table }, `Table ${table} is cached again`);
    else this.#log.warn({ table }, `Table ${table} is not cached: it ${PROBLEMS[problem]}`);
    return true;
  }
}
