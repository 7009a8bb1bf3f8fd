import { join } from 'node:path';
import { DEFAULT_NAMESPACE } from '../deployment/kubernetes.ts';
import { WORK_DIR } from '../paths.ts';
import type { Where } from './command.ts';

/** The `--data` option for a suggested command, with a leading space. Empty for the default. */
export function dataOption(data: string): string {
  if (data === join(WORK_DIR, '.data')) return '';
  return ` --data ${/^[\w./-]+$/.test(data) ? data : `'${data.replaceAll("'", String.raw`'\''`)}'`}`;
}

/** The options without which a suggested command would act on another installation. */
export const locationOf = ({ target, namespace, data }: Where): string =>
  target === 'kubernetes'
    ? ` --target kubernetes${namespace === DEFAULT_NAMESPACE ? '' : ` -n ${namespace}`}`
    : dataOption(data);
