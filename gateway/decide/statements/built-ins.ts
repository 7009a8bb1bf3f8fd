/** A set of the words in a text. */
export const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/));

/**
 * Keywords and common built-in functions that can precede a parenthesis. The gateway treats any
 * other name before a parenthesis as a stored function. That is the cautious assumption, so this
 * list need not be complete.
 */
export const BUILT_INS = setOf(`
  against all and any as between binary by case char datetime decimal distinct do else except exists
  from having in index intersect interval join key lateral like match not on or over partition row
  select then union using value values when where xor

  abs avg benchmark bin_to_uuid cast ceil ceiling char_length coalesce concat concat_ws connection_id
  convert convert_tz count curdate current_date current_timestamp current_user database date date_add
  date_format date_sub datediff day dayofmonth dense_rank extract field find_in_set floor found_rows
  from_unixtime greatest group_concat hex hour if ifnull instr isnull json_array json_arrayagg
  json_contains json_extract json_object json_set json_unquote lag last_insert_id lead least left
  length locate lower lpad max min mod month now nullif pow rand rank repeat replace right round
  row_count row_number sha2 sleep substr substring substring_index sum timestampdiff trim unhex
  unix_timestamp upper user utc_timestamp uuid uuid_to_bin version year`);

/** Functions that return the time at which their statement began. */
export const TIME_FUNCTIONS = setOf(`curdate current_date current_time current_timestamp curtime
  localtime localtimestamp now unix_timestamp utc_date utc_time utc_timestamp`);

export const LOCK_FUNCTIONS = setOf(`get_lock release_lock release_all_locks service_get_read_locks
  service_get_write_locks service_release_locks`);
