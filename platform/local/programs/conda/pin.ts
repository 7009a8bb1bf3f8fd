import { compareVersions, type Product } from '../../../../common/servers/programs/version.ts';
import { LINUX_64 } from './lock.ts';

export interface PinnedPackage {
  /** The path in the channel, such as `linux-64/zstd-1.5.7-hb78ec9c_7.conda`. */
  readonly file: string;
  readonly bytes: number;
  readonly sha256: string;
}

/** A fixed version of a product on conda-forge, with the libraries that it needs. */
export interface Pin {
  readonly version: string;
  readonly packages: readonly PinnedPackage[];
}

/** The oldest glibc on which the pinned packages must run. Node.js 26 requires the same. */
export const GLIBC = '2.28';

const PINS: Readonly<Partial<Record<Product, Pin>>> = LINUX_64;

/** The pinned build of a product, if there is one that runs on this machine. */
export function pinOf(product: Product): Pin | undefined {
  if (process.platform !== 'linux' || process.arch !== 'x64') return undefined;
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  return compareVersions(header.glibcVersionRuntime ?? '0', GLIBC) < 0 ? undefined : PINS[product];
}
