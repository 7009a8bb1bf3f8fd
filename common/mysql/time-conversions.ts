/* Text with a UTC offset is converted to the session's time zone when an expression reads it as a time. */

/** Matches the `DATA_TYPE` of a column that can hold such text. */
export const TEXT_TYPE = /char|text|binary|blob|json/;

/** Matches a conversion to a temporal type in a normalized expression, followed by ` as ` and its column's type. */
export const TO_TIME =
  / (?:as|returning) (?:date|time|year)| interval |\b(?:(?:year|quarter|month|week|day|hour|minute|date|time)\w*|to_days|to_seconds|last_day|extract|addtime|subtime|convert_tz)\(/;
