import { databaseList } from '../../common/config/sections/databases.ts';
import { UsageError, type Where } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import { checkCopyTarget } from '../../platform/kubernetes/data/database-secrets.ts';

/** The options of `holdfast database` and `holdfast account`. */
export interface Options extends Where {
  readonly json?: boolean;
  readonly for?: string;
  readonly readers?: boolean;
  readonly also?: readonly string[];
  readonly user?: string;
  readonly copyTo?: string;
  readonly discardOld?: boolean;
  readonly replaceNew?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
}

/**
 * Parses an option's list of database names.
 * @throws UsageError if the list is invalid
 */
export function databasesIn(
  option: string,
  values: readonly string[] | undefined,
): readonly string[] {
  try {
    return databaseList(values);
  } catch (error) {
    throw new UsageError(printable(`Invalid ${option}: ${(error as Error).message}.`));
  }
}

/** Validates `--copy-to`. */
export async function checkCopy(options: Options, key: string): Promise<void> {
  const { target, namespace, copyTo } = options;
  if (copyTo === undefined) return;
  if (target !== 'kubernetes')
    throw new UsageError('--copy-to copies a Secret. Add --target kubernetes.');
  if (copyTo === namespace || !/^[a-z\d](?:[-a-z\d]{0,61}[a-z\d])?$/.test(copyTo))
    throw new UsageError(
      `Cannot copy the Secret to "${printable(copyTo)}". Name the namespace of your application.`,
    );
  await checkCopyTarget(copyTo, key);
}
