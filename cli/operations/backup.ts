import type { Where } from '../../common/terminal/command.ts';
import { platformAt } from './running-stack.ts';

/** `holdfast backup`: takes a full backup now and verifies it. */
export const now = async (where: Where): Promise<number> =>
  (await platformAt(where).backups()).now(where);

/** `holdfast backup list`: lists the full backups and the restorable time ranges. */
export const list = async (options: Where & { readonly json?: boolean }): Promise<number> =>
  (await platformAt(options).backups()).list(options);

/**
 * `holdfast backup changes`: lists DDL and bulk changes in a period, to help choose a recovery
 * point.
 */
export const changes = async (options: Where & Record<'from' | 'to', number>): Promise<number> =>
  (await platformAt(options).backups()).changes(options);

/** `holdfast backup remove`: deletes the backups of a retired cluster. */
export const remove = async (
  options: Where & { readonly cluster: string; readonly yes?: boolean },
): Promise<number> => (await platformAt(options).backups()).remove(options);

/** `holdfast backup adopt`: declares that the installation has moved. */
export const adopt = async (where: Where): Promise<number> =>
  (await platformAt(where).backups()).adopt(where);

/** `holdfast backup repair`: rebuilds the repository's index. */
export const repair = async (where: Where): Promise<number> =>
  (await platformAt(where).backups()).repair(where);
