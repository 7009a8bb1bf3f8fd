import { existsSync } from 'node:fs';
import { extname, join, sep } from 'node:path';
import { cacheDir } from './cache-dir.cjs';

/** The directory with holdfast's code: a checkout, or the compiled copy in an installed package. */
export const ROOT: string = join(import.meta.dirname, '..');

/** Whether holdfast runs from its TypeScript sources. An installed package contains JavaScript. */
export const IS_CHECKOUT: boolean = extname(import.meta.filename) === '.ts';

/**
 * The file to start as a process or a worker.
 * @param source relative to the checkout, such as `operator/main.ts`
 */
export const programPath = (source: string): string =>
  join(ROOT, IS_CHECKOUT ? source : source.replace(/\.ts$/, '.js'));

const usesCheckout = (): boolean =>
  (IS_CHECKOUT && `${process.cwd()}${sep}`.startsWith(`${ROOT}${sep}`)) ||
  (IS_CHECKOUT && ['.data', '.env'].some((name) => existsSync(join(ROOT, name))));

/**
 * The directory that contains `.data`, `.env` and `holdfast.yaml`: normally the working directory.
 * When holdfast runs from a git checkout, the checkout's root is used in two cases: the working
 * directory is inside the checkout, or the root already has data or settings.
 */
export const WORK_DIR: string = usesCheckout() ? ROOT : process.cwd();

/** Where downloaded programs are kept. All data directories share them. */
export const CACHE_DIR: string = cacheDir();
