import { randomFrom } from '../../../common/random.ts';

/** One call of the driver. `$db` stands for the session's schema. */
export interface Step {
  readonly via: 'query' | 'execute' | 'unprepare' | 'ping' | 'reset' | 'changeUser';
  readonly sql: string;
  readonly values?: readonly (string | number)[];
  /** For a step that can commit more than once: single statements with the same effect. */
  readonly parts?: readonly string[];
}

/**
 * - `plain` does only what the guide promises to continue.
 * - `varied` adds what may cost a transaction, or the connection if it is in flight.
 * - `pinned` adds state that cannot be restored.
 */
export type Profile = 'plain' | 'varied' | 'pinned';

export interface Script {
  readonly profile: Profile;
  /** Run before the first fault, during it, after it, during the second, and so on. */
  readonly phases: readonly (readonly Step[])[];
}

/** Creates what the steps use. */
export const SCHEMA = `
  CREATE TABLE item (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20) UNIQUE, n TINYINT);
  CREATE TABLE audit (id INT PRIMARY KEY, at CHAR(19));
  CREATE TABLE counter (id INT PRIMARY KEY, n INT);
  CREATE TRIGGER audited AFTER INSERT ON item FOR EACH ROW
    INSERT INTO audit VALUES (NEW.id, FROM_UNIXTIME(0));
  CREATE FUNCTION bump() RETURNS INT BEGIN UPDATE counter SET n = n + 1; RETURN 1; END;
  CREATE FUNCTION remember(v INT) RETURNS INT BEGIN SET @who = v; RETURN v; END;
  CREATE PROCEDURE twice() BEGIN DO bump(); SELECT * FROM counter; DO bump(); END`;

export const CLEAR = `DROP TABLE IF EXISTS extra; TRUNCATE item; DELETE FROM audit;
  REPLACE INTO counter VALUES (1, 0), (2, 0)`;

/** An empty schema for `USE`, with a collation that is not the default. */
export const ELSEWHERE = 'elsewhere';

const query = (sql: string): Step => ({ via: 'query', sql });
const execute = (sql: string, ...values: (string | number)[]): Step => ({
  via: 'execute',
  sql,
  values,
});
const several = (...parts: string[]): Step => ({ via: 'query', sql: parts.join('; '), parts });
const command = (via: Step['via']): Step => ({ via, sql: '' });

const SETTINGS = `SELECT DATABASE(), @@autocommit, @@sql_mode, @@time_zone, @@character_set_client,
  @@character_set_results, @@collation_connection, @@transaction_isolation, @@transaction_read_only,
  @@foreign_key_checks, @@group_concat_max_len, @@sql_select_limit, @@div_precision_increment`;
const INSERT = 'INSERT INTO item (name, n) VALUES (?, ?)';

type Choice = string | Step;

class Generator {
  readonly profile: Profile;
  readonly #next: () => number;
  #isAutocommit = true;
  #hasWho = false;
  /** It may have a user variable or a prepared statement. */
  #hasBegun = false;

  constructor(seed: number) {
    this.#next = randomFrom(seed);
    this.profile = this.#pick(['plain', 'plain', 'plain', 'varied', 'varied', 'varied', 'pinned']);
  }

  /** A whole number from 0 to less than `limit`. */
  below(limit: number): number {
    return Math.floor(this.#next() * limit);
  }

  /** A few steps that leave no transaction open, unless the profile allows surprises. */
  unit(): readonly Step[] {
    const kind = this.#hasBegun ? this.below(10) : 4;
    const choices =
      kind < 4 ? this.#transaction() : kind < 7 ? this.#setting() : this.#implicitTransaction();
    return choices.map((one) => (typeof one === 'string' ? query(one) : one));
  }

  /** Reads all that the session has set. */
  ending(): readonly Step[] {
    return [SETTINGS, 'COMMIT', 'SELECT @who, @other', 'SELECT LAST_INSERT_ID()'].map(query);
  }

  #pick<const T>(list: readonly T[]): T {
    return list[this.below(list.length)] as T;
  }

  #implicitTransaction(): readonly Choice[] {
    const work = [...this.#work(), ...this.#work()];
    return this.#isAutocommit ? work : [...work, this.#pick(['COMMIT', 'COMMIT', 'ROLLBACK'])];
  }

  #transaction(): readonly Choice[] {
    const steps: Choice[] = [];
    if (this.below(4) === 0) {
      steps.push(`SET TRANSACTION ${this.#characteristic()}`);
      if (this.profile !== 'plain' && this.below(2) === 0) steps.push(...this.#work());
      if (!this.#isAutocommit) steps.push('COMMIT');
    }
    if (this.#isAutocommit || this.below(3) === 0)
      steps.push(this.#pick(['BEGIN', 'BEGIN', 'START TRANSACTION WITH CONSISTENT SNAPSHOT']));
    let hasSavepoint = false;
    for (let count = 1 + this.below(4); count > 0; count -= 1) {
      if (this.below(3) === 0) {
        steps.push(hasSavepoint ? 'ROLLBACK TO SAVEPOINT s' : 'SAVEPOINT s');
        hasSavepoint = true;
      }
      steps.push(...this.#work());
    }
    if (hasSavepoint) steps.push(this.#pick(['RELEASE SAVEPOINT s', 'ROLLBACK TO s']));
    return [...steps, this.#pick(['COMMIT', 'COMMIT', 'COMMIT', 'ROLLBACK'])];
  }

  #characteristic(): string {
    return this.#pick([
      // A write cannot be prepared again in a read-only transaction.
      this.profile === 'plain' ? 'READ WRITE' : 'READ ONLY',
      'READ WRITE',
      'ISOLATION LEVEL READ COMMITTED',
      'ISOLATION LEVEL SERIALIZABLE',
    ]);
  }

  /** A statement, and sometimes others that read what it has left behind. */
  #work(): readonly Choice[] {
    const isSurprise = this.profile !== 'plain' && this.below(5) === 0;
    const steps = isSurprise ? [...this.#surprise()] : [this.#statement()];
    while (this.below(3) === 0) steps.push(this.#readPrevious());
    return steps;
  }

  #readPrevious(): Choice {
    if (this.profile === 'plain') return this.#pick(['SELECT ROW_COUNT()', command('ping')]);
    return this.#pick([
      'SELECT ROW_COUNT()',
      'SELECT ROW_COUNT() + 1',
      'SHOW WARNINGS',
      'SHOW WARNINGS',
      'SHOW ERRORS',
      'SELECT @@warning_count',
      'SELECT LAST_INSERT_ID()',
      'UPDATE counter SET n = LAST_INSERT_ID() WHERE id = 2',
      execute('SELECT LAST_INSERT_ID() + ?', 0),
      command('ping'),
    ]);
  }

  #statement(): Choice {
    const [name, other, n] = [`n${this.below(40)}`, `n${this.below(40)}`, this.below(100)];
    return this.#pick([
      `INSERT INTO item (name, n) VALUES ('${name}', ${n})`,
      `INSERT INTO item (name, n) VALUES ('${name}', ${n}), ('${other}', 1)`,
      `INSERT INTO item (name, n) VALUES ('${name}', 1000)`,
      `INSERT INTO item (id, name) VALUES (${1 + n}, '${name}')`,
      execute(INSERT, name, n),
      execute(INSERT, other, n),
      { via: 'unprepare', sql: INSERT },
      `UPDATE counter SET n = n + ${n}`,
      `UPDATE item SET n = ${n} WHERE name < '${name}'`,
      `UPDATE IGNORE item SET n = 1000 WHERE name < '${name}'`,
      execute('UPDATE counter SET n = n + ? WHERE id = 1', n),
      `DELETE FROM item WHERE name = '${name}'`,
      'SELECT * FROM item ORDER BY id',
      'SELECT * FROM counter ORDER BY id FOR UPDATE',
      `SELECT 1 / 3, 1 / 0, 'a' = 'A', FROM_UNIXTIME(0)${this.#hasWho ? ', @who' : ''}`,
      execute('SELECT COUNT(*), ? FROM audit', name),
      SETTINGS,
      'SELECT nonsense FROM item',
      'INSERT INTO missing VALUES (1)',
      'DELETE FROM',
    ]);
  }

  #surprise(): readonly Choice[] {
    const name = `n${this.below(40)}`;
    const insert = `INSERT INTO item (name) VALUES ('${name}')`;
    const add = 'UPDATE counter SET n = n + 1';
    const counted = 'SELECT SQL_CALC_FOUND_ROWS id FROM item ORDER BY id LIMIT 1';
    const between = this.#pick(['DO 1', 'SAVEPOINT t', add, 'SET nonsense = 1', command('ping')]);
    if (this.profile === 'pinned' && this.below(2) === 0) return this.#pin();
    return this.#pick<readonly Choice[]>([
      [`INSERT IGNORE INTO item (name, n) VALUES ('${name}', 1000), ('n1', 1)`],
      [`${insert} ON DUPLICATE KEY UPDATE n = 5, id = LAST_INSERT_ID(id)`],
      [`REPLACE INTO item (name) VALUES ('${name}')`],
      [`UPDATE counter SET n = LAST_INSERT_ID(n + 1) WHERE id = 1`],
      [`DO LAST_INSERT_ID(${this.below(9)})`],
      ['SELECT bump()'],
      [counted, 'SELECT FOUND_ROWS()'],
      [counted, between, 'SELECT FOUND_ROWS()'],
      ['SELECT * FROM counter ORDER BY id', between, 'SELECT FOUND_ROWS()'],
      [counted, several('SELECT 1', 'SELECT 2'), 'SELECT FOUND_ROWS()'],
      [several(insert, 'SELECT LAST_INSERT_ID(), ROW_COUNT()')],
      [several(add, 'SELECT nonsense', add)],
      [several('BEGIN', add, 'COMMIT', add)],
      [several('SHOW WARNINGS', 'DO 1 / 0')],
      [execute('SELECT nonsense + ?', 1)],
      [execute('SET time_zone = ?', '-01:00')],
      [
        this.#pick([
          'BEGIN',
          'COMMIT AND CHAIN',
          'ROLLBACK AND CHAIN',
          'START TRANSACTION READ ONLY',
        ]),
      ],
      ['LOCK TABLES counter READ', 'SELECT * FROM counter ORDER BY id', 'UNLOCK TABLES'],
      [`USE ${ELSEWHERE}`, 'SET CHARACTER SET utf8mb4', add, SETTINGS, 'USE $db'],
      [{ ...query(this.#ddl()), parts: ['COMMIT'] }],
      this.#setting(),
      this.#setting(),
    ]);
  }

  #pin(): readonly Choice[] {
    return this.#pick<readonly Choice[]>([
      [{ ...query('CALL twice()'), parts: ['DO bump()', 'DO bump()'] }],
      ['SELECT remember(3)'],
      ['SELECT /*+ SET_VAR(div_precision_increment = 1) */ 1 / 3'],
      ['SET group_concat_max_len = remember(2000)'],
      ['SELECT COUNT(*) INTO @who FROM item'],
      ['SELECT @other := 5'],
      ['SHOW TABLES WHERE (@other := 6) = 0'],
      ['CREATE TEMPORARY TABLE counter (id INT PRIMARY KEY, n INT)'],
      ["PREPARE one FROM 'SELECT 1'", 'EXECUTE one'],
      ["DO `get_lock`('$db', 0)", "SELECT IS_FREE_LOCK('$db')", "SELECT RELEASE_LOCK('$db')"],
      [several('SET NAMES latin1 COLLATE latin1_bin', 'SELECT nonsense')],
    ]);
  }

  #ddl(): string {
    return this.#pick([
      'CREATE TABLE extra (id INT PRIMARY KEY)',
      'CREATE TABLE extra (id INT PRIMARY KEY) SELECT id FROM counter',
      `ALTER TABLE extra ADD c${this.below(4)} INT`,
      'DROP TABLE IF EXISTS extra',
    ]);
  }

  #setting(): readonly Choice[] {
    const isFresh = !this.#hasBegun;
    const kind = this.below(12);
    this.#hasBegun = kind !== 1 && (!isFresh || kind < 5 || this.below(2) === 0);
    if (kind === 0) return [this.#ddl()];
    if (kind === 1) {
      [this.#isAutocommit, this.#hasWho] = [true, false];
      return [command(this.#pick(['reset', 'changeUser']))];
    }
    if (kind < 4) {
      this.#isAutocommit = kind === 2;
      return [`SET autocommit = ${Number(this.#isAutocommit)}`];
    }
    if (kind === 4) {
      this.#hasWho = true;
      return [`SET @who = ${this.#pick(["'me'", '7', '1.50', 'NULL'])}`];
    }
    // After a user variable or a prepared statement, these end the connection at a failover.
    if (kind < 8 && (isFresh || this.profile !== 'plain'))
      return [
        this.#pick([
          "SET sql_mode = ''",
          "SET sql_mode = 'TRADITIONAL,NO_BACKSLASH_ESCAPES'",
          'SET NAMES latin1',
          'SET NAMES utf8mb4 COLLATE utf8mb4_bin',
          "SET NAMES 'utf8mb4' /* not: NAMES utf8mb4 COLLATE utf8mb4_bin */",
          'SET CHARACTER SET latin1',
          'SET character_set_connection = latin1, collation_connection = latin1_bin',
          'SET collation_connection = latin1_bin, character_set_connection = utf8mb3',
          'SET collation_connection = utf8mb4_unicode_ci',
        ]),
      ];
    return [
      this.#pick([
        `SET time_zone = '+0${this.below(9)}:00'`,
        `SET SESSION TRANSACTION ${this.#characteristic()}`,
        'SET character_set_results = NULL',
        'SET foreign_key_checks = 0, div_precision_increment = 9',
        `SET sql_select_limit = ${this.#pick(['2', 'DEFAULT'])}`,
        'SET group_concat_max_len = 2048',
        'SET nonsense = 1',
      ]),
    ];
  }
}

/** The same for the same arguments. Half of the sessions are idle during a fault. */
export function scriptOf(seed: number, faults: number): Script {
  const generator = new Generator(seed);
  const steps: Step[] = [];
  const take = (count: number): Step[] => {
    while (steps.length < count) steps.push(...generator.unit());
    return steps.splice(0, count);
  };
  const phases = [take(generator.below(25))];
  for (let fault = 0; fault < faults; fault += 1)
    phases.push(take(generator.below(2) * 20), take(4 + generator.below(8)));
  phases.at(-1)?.push(...steps, ...generator.ending());
  return { profile: generator.profile, phases };
}
