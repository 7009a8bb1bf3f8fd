import type { Where } from '../../common/terminal/command.ts';
import { platformAt } from './running-stack.ts';

/** `holdfast backup`. */
export const now = async (where: Where): Promise<number> =>
  (await platformAt(where).backups()).now(where);

/** `holdfast backup list`. */
export const list = async (options: Where & { readonly json?: boolean }): Promise<number> =>
  (await platformAt(options).backups()).list(options);

/** `holdfast backup changes`. */
export const changes = async (options: Where & Record<'from' | 'to', number>): Promise<number> =>
  (await platformAt(options).backups()).changes(options);
