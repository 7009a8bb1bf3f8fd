import { EXIT, print } from '../../../common/terminal/command.ts';
import {
  type Catalog,
  gapText,
  gapsOf,
  rangeText,
  rangesOf,
  retentionOf,
  timeText,
} from '../repository/catalog.ts';
import type { Archived, Repository } from '../repository/repository.ts';
import { expiryWarning } from '../repository/retention-change.ts';
import { originOf, predecessorsOf, relationsOf } from '../repository/succession.ts';

const ONLY_LATEST =
  'The binary logs of the last full backup are not uploaded yet, so it restores only without --at.';

const row = (copy: string, size: string, verified: string): string =>
  `  ${copy.padEnd(24)}  ${size.padStart(9)}  ${verified}`;

/** Formats one cluster for `holdfast backup list`. */
export function listLines(catalog: Catalog): readonly string[] {
  const { cluster, copies } = catalog;
  if (copies.length === 0) return [`Cluster ${cluster} has no verified full backup yet.`, ''];
  const expiry = expiryWarning(catalog);
  return [
    `Cluster ${cluster} can be restored to any point in time in these ranges:`,
    ...rangesOf(catalog).map((range) => `  ${rangeText(range)}`),
    ...(copies.at(-1)?.lacksBinlogs ? [ONLY_LATEST] : []),
    ...gapsOf(catalog).map((gap) => `The backups have ${gapText(gap)}.`),
    ...(expiry === undefined ? [] : [expiry.cause, expiry.remedy]),
    '',
    row('FULL BACKUP', 'SIZE', 'VERIFIED AT'),
    ...copies.map(({ takenAt, bytes, provenAt }) =>
      row(timeText(takenAt), `${(bytes / 1e6).toFixed(0)} MB`, timeText(provenAt)),
    ),
    '',
  ];
}

/** Builds one cluster's entry for `holdfast backup list --json`. */
export const listEntry = ({ catalog }: Archived, all: readonly Archived[]) => ({
  cluster: catalog.cluster,
  copyOf: originOf(catalog, all)?.cluster ?? null,
  adopted: predecessorsOf(catalog, all).map((one) => one.catalog.cluster),
  ranges: rangesOf(catalog),
  gaps: gapsOf(catalog),
  retention: retentionOf(catalog),
  copies: catalog.copies.map((copy) => ({ ...copy, names: undefined })),
});

/** Implements `holdfast backup list`. */
export async function list(
  repository: Repository,
  { json = false }: { readonly json?: boolean },
): Promise<number> {
  const all = await repository.archived();
  if (json) {
    print(
      JSON.stringify(
        all.map((one) => listEntry(one, all)),
        undefined,
        2,
      ),
    );
  } else if (all.length === 0) {
    print(`There are no backups in ${repository.location} yet.`);
  } else {
    for (const one of all) {
      for (const relation of relationsOf(one, all))
        print(`Cluster ${one.catalog.cluster} is ${relation}.`);
      for (const line of listLines(one.catalog)) print(line);
    }
  }
  return EXIT.ok;
}
