import { OPERATOR_DATABASE } from '../../common/names.ts';
import { qualified, type Routines } from './routine.ts';

export const LIST_PROGRAMS = qualified('gateway_list_programs_2');
export const LIST_ACCOUNTS = qualified('gateway_list_accounts_1');

const OF_USERS = `NOT IN ('mysql', 'sys', '${OPERATOR_DATABASE}')`;

/**
 * Lists all stored programs, with the columns of `Program`. The gateway needs this procedure
 * because an account may be allowed to run a program but not to read its definition.
 */
const CREATE_LIST_PROGRAMS = `CREATE PROCEDURE ${LIST_PROGRAMS}()
BEGIN
  SELECT routine_schema AS 'schema', routine_name AS name, LOWER(routine_type) AS kind,
    routine_name AS handle, IFNULL(routine_definition, '') AS body
  FROM information_schema.routines WHERE routine_schema ${OF_USERS};
  SELECT trigger_schema AS 'schema', trigger_name AS name, 'trigger' AS kind,
    event_object_table AS handle, action_statement AS body,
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

export const LIST_ROUTINES: Routines = {
  [LIST_PROGRAMS]: CREATE_LIST_PROGRAMS,
  [LIST_ACCOUNTS]: CREATE_LIST_ACCOUNTS,
};
