/** A user variable's value, as SQL. */
export interface UserVariable {
  /** As the member spells it. */
  readonly name: string;
  readonly bytes: number;
  /** A numeric type such as `unsigned`, or the collation of a string. */
  readonly type: string;
  readonly assignment: string;
}

/**
 * The session state that MySQL's session tracking does not report, as the gateway last read it from
 * a member.
 */
export interface Inventory {
  /** The user variables, by lowercase name. */
  readonly variables: ReadonlyMap<string, UserVariable>;
  /** The value of `CURRENT_ROLE()`, or undefined for the account's default roles. */
  readonly role?: string;
  /** Describes any state that cannot be restored on another member. */
  readonly held?: string | undefined;
  /** Whether that state is a user variable's value, which an assignment can replace. */
  readonly isHeldByValue?: boolean;
}

/** Limits on the user variables that the gateway restores for one session. */
export const MAX_VARIABLES = 256;
export const MAX_BYTES = 256 * 1024;
/** The prefix of the user variables that the gateway itself sets. */
export const RESERVED = 'holdfast.';

export const TEMPORARY_TABLE = 'a temporary table';

export const EMPTY_INVENTORY: Inventory = { variables: new Map() };
/**
 * A placeholder inventory, used when a statement may have changed the session state and the gateway
 * has not read the new state yet.
 */
export const UNINSPECTED: Inventory = {
  ...EMPTY_INVENTORY,
  held: 'state that the gateway has not read',
};

/** A user variable as a query returns it. */
export interface Reading {
  /** The type code of the result column. */
  readonly column: number;
  readonly isUnsigned: boolean;
  readonly bytes: Buffer | undefined;
  readonly collation: string;
  /** The value as a floating-point number, at full precision. */
  readonly double: string;
}

const COLUMN = { double: 5, integer: 8, decimal: 246, firstString: 249, lastString: 254 };

function literalOf(reading: Reading): readonly [type: string, sql: string] | undefined {
  const { column, isUnsigned, bytes, collation, double } = reading;
  if (column >= COLUMN.firstString && column <= COLUMN.lastString) {
    const [, characterSet] = /^([a-z\d]+)\w*$/.exec(collation) ?? [];
    const sql = `_${characterSet} X'${bytes?.toString('hex') ?? ''}' COLLATE \`${collation}\``;
    return characterSet === undefined ? undefined : [collation, sql];
  }
  const number = bytes === undefined ? '0' : column === COLUMN.double ? double : bytes.toString();
  if (!/^-?\d+(?:\.\d+)?(?:e-?\d+)?$/.test(number)) return undefined;
  if (column === COLUMN.double) return ['double', number.includes('e') ? number : `${number}e0`];
  if (column === COLUMN.decimal) return ['decimal', number.includes('.') ? number : `${number}.`];
  const type = isUnsigned ? 'unsigned' : 'signed';
  return column === COLUMN.integer ? [type, `CAST(${number} AS ${type})`] : undefined;
}

/** @returns undefined if no SQL literal can reproduce the variable's type and value */
export function userVariable(name: string, reading: Reading): UserVariable | undefined {
  const [type, sql] = literalOf(reading) ?? [];
  if (type === undefined) return undefined;
  // Assigning NULL keeps the variable's type, so assign a value of that type first.
  const values = reading.bytes === undefined ? [sql, 'NULL'] : [sql];
  const assignment = values.map((value) => `@\`${name}\` = ${value}`).join(', ');
  return { name, bytes: reading.bytes?.length ?? 0, type, assignment };
}

/** The bytes of a string variable as latin1 text. Empty for any other type. */
export const textOfVariable = ({ assignment }: UserVariable): string =>
  Buffer.from(/ = _\w+ X'(\w*)'/.exec(assignment)?.[1] ?? '', 'hex').toString('latin1');

/** The statements that restore the roles and user variables of an inventory. */
export const restorationOf = ({ variables, role }: Inventory): readonly string[] => [
  ...(role === undefined ? [] : [`SET ROLE ${role}`]),
  ...variables.values().map(({ assignment }) => `SET ${assignment}`),
];

export const haveSameVariables = (a: Inventory, b: Inventory, by: 'type' | 'assignment'): boolean =>
  a.variables.size === b.variables.size &&
  a.variables.entries().every(([name, variable]) => b.variables.get(name)?.[by] === variable[by]);
