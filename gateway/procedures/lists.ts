import { IS_SPECIAL } from '../../common/mysql/spatial-search.ts';
import { TEXT_TYPE } from '../../common/mysql/time-conversions.ts';
import { OPERATOR_DATABASE } from '../../common/names.ts';
import { BLOB_TYPES } from '../decide/schema/repeated-updates.ts';
import { VALUE_MODES } from '../decide/schema/unlogged-variables.ts';
import { qualified, type Routines } from './routine.ts';

export const LIST_PROGRAMS = qualified('gateway_list_programs_3');
export const LIST_ACCOUNTS = qualified('gateway_list_accounts_1');
export const LIST_DEPENDENT_TABLES = qualified('gateway_list_dependent_tables_5');
export const LIST_INDEXES = qualified('gateway_list_indexes_1');

const OF_USERS = `NOT IN ('mysql', 'sys', '${OPERATOR_DATABASE}')`;

/**
 * Lists all stored programs, with the columns of `Program`. The gateway needs this procedure
 * because an account may be allowed to run a program but not to read its definition.
 */
const CREATE_LIST_PROGRAMS = `CREATE PROCEDURE ${LIST_PROGRAMS}()
BEGIN
  SELECT routine_schema AS 'schema', routine_name AS name, LOWER(routine_type) AS kind,
    routine_name AS handle, IFNULL(routine_definition, '') AS body, CAST(sql_mode AS CHAR) AS mode
  FROM information_schema.routines WHERE routine_schema ${OF_USERS};
  SELECT trigger_schema AS 'schema', trigger_name AS name, 'trigger' AS kind,
    event_object_table AS handle, action_statement AS body, CAST(sql_mode AS CHAR) AS mode,
    CONCAT(action_timing, ' ', event_manipulation) AS timing,
    IF(action_timing = 'AFTER' AND event_manipulation = 'INSERT',
      (SELECT MAX(CONCAT(IF(extra LIKE '%INVISIBLE%', 0, ordinal_position), ' ', column_name))
        FROM information_schema.columns WHERE table_schema = t.event_object_schema
        AND table_name = t.event_object_table AND extra LIKE '%auto_increment%'), NULL) AS autoColumn
  FROM information_schema.triggers t WHERE trigger_schema ${OF_USERS};
  SELECT table_schema AS 'schema', table_name AS name, 'view' AS kind,
    table_name AS handle, view_definition AS body
  FROM information_schema.views WHERE table_schema ${OF_USERS};
END`;

/** The user names that can log in through a gateway, for routing between shards. */
const CREATE_LIST_ACCOUNTS = `CREATE PROCEDURE ${LIST_ACCOUNTS}()
  SELECT CONVERT(user USING utf8mb4) AS name FROM mysql.user WHERE host = '%'`;

const CONSTRAINT_ID = "CONCAT(HEX(constraint_schema), '.', HEX(constraint_name))";

const IS_TEXT = `data_type REGEXP '${TEXT_TYPE.source}'`;

const IS_BLOB = `data_type IN ('${[...BLOB_TYPES].join("', '")}')`;

const ifGlobal = (mode: string): string =>
  `IF(FIND_IN_SET('${mode}', @@global.sql_mode), '${mode}', NULL)`;

const asText = (column: string): string => `CONVERT(${column} USING utf8mb4)`;

/**
 * Lists the global values of the session variables that replicas may not receive, the tables that
 * have expressions or a BLOB but no key, and those with a FULLTEXT or SPATIAL index or only unique
 * indexes that are no key. Parts are matched to their tables by
 * grouping, because a join of these views takes quadratic time.
 */
const CREATE_LIST_DEPENDENT_TABLES = `CREATE PROCEDURE ${LIST_DEPENDENT_TABLES}()
BEGIN
  SELECT @@global.default_week_format AS default_week_format,
    @@global.div_precision_increment AS div_precision_increment,
    @@global.block_encryption_mode AS block_encryption_mode,
    @@global.lc_time_names AS lc_time_names,
    IF(FIND_IN_SET('NO_UNSIGNED_SUBTRACTION', @@global.sql_mode), 'ON', 'OFF') AS no_unsigned_subtraction,
    CONCAT_WS(',', ${VALUE_MODES.map(ifGlobal).join(', ')}) AS value_modes,
    IF(@@global.innodb_ft_enable_stopword, 'ON', 'OFF') AS innodb_ft_enable_stopword,
    IFNULL(@@global.innodb_ft_user_stopword_table, '') AS innodb_ft_user_stopword_table;
  SELECT db AS 'schema', name, CAST(JSON_OBJECT('expressions', JSON_ARRAYAGG(IFNULL(body, '')),
    'timestamps', JSON_ARRAYAGG(stamp), 'texts', JSON_ARRAYAGG(txt), 'unsigned', MAX(is_unsigned),
    'searched', IF(MAX(is_key), JSON_ARRAYAGG(IF(is_stored AND is_key, body, NULL)),
      JSON_ARRAYAGG(IF(is_stored, body, NULL))), 'generated', JSON_ARRAYAGG(generated_name))
    AS CHAR CHARSET utf8mb4) AS definition, MAX(is_stored) AS hasStored, MAX(is_key) AS hasKey,
    ${asText('JSON_ARRAYAGG(blob_name)')} AS blobs,
    ${asText('JSON_ARRAYAGG(generated_name)')} AS 'generated'
  FROM (
    SELECT table_schema, table_name, ${asText(`IF(generation_expression = '', NULL,
        CONCAT(generation_expression, ' as ', data_type))`)},
      ${asText("IF(data_type = 'timestamp', column_name, NULL)")},
      ${asText(`IF(${IS_TEXT}, column_name, NULL)`)}, column_type LIKE '%unsigned%',
      extra LIKE '%STORED%', column_key = 'PRI', ${asText(`IF(${IS_BLOB}, column_name, NULL)`)},
      ${asText("IF(generation_expression = '', NULL, column_name)")}
    FROM information_schema.columns WHERE table_schema ${OF_USERS}
      AND (generation_expression <> '' OR data_type = 'timestamp' OR ${IS_TEXT} OR ${IS_BLOB}
        OR column_type LIKE '%unsigned%' OR column_key = 'PRI')
    UNION ALL SELECT table_schema, table_name, ${asText('expression')}, NULL, NULL, 0, 0, 0, NULL, NULL
    FROM information_schema.statistics WHERE expression IS NOT NULL
    UNION ALL SELECT table_schema, table_name, NULL, NULL, NULL, 0, 0, 1, NULL, NULL
    FROM information_schema.views
    UNION ALL SELECT MAX(db), MAX(name), MAX(body), NULL, NULL, 0, 0, 0, NULL, NULL FROM (
      SELECT ${CONSTRAINT_ID}, table_schema, table_name, NULL
      FROM information_schema.table_constraints WHERE constraint_type = 'CHECK'
      UNION ALL SELECT ${CONSTRAINT_ID}, NULL, NULL, ${asText('check_clause')}
      FROM information_schema.check_constraints
    ) AS halves (id, db, name, body) GROUP BY id
  ) AS parts (db, name, body, stamp, txt, is_unsigned, is_stored, is_key, blob_name, generated_name)
  WHERE db IS NOT NULL GROUP BY db, name HAVING COUNT(body) > 0 OR (COUNT(blob_name) > 0 AND NOT hasKey);
  SELECT table_schema AS 'schema', table_name AS name, MAX(index_type = 'FULLTEXT') AS hasFulltext,
    MAX(index_type = 'SPATIAL') AS hasSpatial, MAX(is_primary) AS hasKey,
    MAX(index_type = 'FULLTEXT') AND NOT MAX(is_key) AS isKeylessFulltext,
    MAX(is_unique) AND NOT MAX(is_key) AS hasUnique
  FROM (
    SELECT table_schema AS table_schema, table_name AS table_name, MAX(index_type) AS index_type,
      index_name = 'PRIMARY' AS is_primary, NOT MAX(non_unique) AS is_unique,
      MAX(non_unique OR nullable = 'YES' OR column_name IS NULL) = 0 AS is_key
    FROM information_schema.statistics GROUP BY table_schema, table_name, index_name
  ) AS all_indexes GROUP BY table_schema, table_name HAVING hasFulltext OR hasSpatial OR hasUnique;
END`;

const NAME = 'VARCHAR(64) CHARSET utf8mb3 COLLATE utf8mb3_bin';
const quoting = (name: string): string => `'\`', REPLACE(${name}, '\`', '\`\`'), '\`'`;

/** Lists a table's virtual columns and those with an SRID, and its indexes, whose order only SHOW INDEX has. */
const CREATE_LIST_INDEXES = `CREATE PROCEDURE ${LIST_INDEXES}(db ${NAME}, owner ${NAME})
BEGIN
  DECLARE EXIT HANDLER FOR 1049, 1146 BEGIN END;
  SELECT column_name AS name, extra AS extra FROM information_schema.columns
  WHERE table_schema = db AND table_name = owner AND ${IS_SPECIAL};
  SET @holdfast_show = CONCAT('SHOW INDEX FROM ', ${quoting('db')}, '.', ${quoting('owner')});
  PREPARE holdfast_show FROM @holdfast_show;
  EXECUTE holdfast_show;
  DEALLOCATE PREPARE holdfast_show;
END`;

export const LIST_ROUTINES: Routines = {
  [LIST_DEPENDENT_TABLES]: CREATE_LIST_DEPENDENT_TABLES,
  [LIST_INDEXES]: CREATE_LIST_INDEXES,
  [LIST_PROGRAMS]: CREATE_LIST_PROGRAMS,
  [LIST_ACCOUNTS]: CREATE_LIST_ACCOUNTS,
};
