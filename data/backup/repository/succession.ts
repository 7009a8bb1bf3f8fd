import { type Catalog, isBeyondRetention, type Origin, timeText } from './catalog.ts';
import type { Archived } from './repository.ts';

/*
 * How the clusters in a repository are related. A copy has its own cluster ID, and names its origin.
 * `holdfast backup adopt` declares it a move, which makes the origin its predecessor.
 */

/** The clusters whose backups are this one's. A predecessor that has uploaded again no longer counts. */
export const predecessorsOf = (
  { predecessors }: Catalog,
  all: readonly Archived[],
): readonly Archived[] =>
  all.filter(({ snapshot }) => predecessors.some((one) => one.snapshot === snapshot));

/** Leaves out the clusters that have moved to another one of them. */
export function withoutMoved(some: readonly Archived[]): readonly Archived[] {
  const moved = new Set(some.flatMap(({ catalog }) => predecessorsOf(catalog, some)));
  return some.filter((one) => !moved.has(one));
}

/** Returns what a cluster is a copy of, unless no other cluster is left to confuse it with. */
export function originOf(catalog: Catalog, all: readonly Archived[]): Origin | undefined {
  const others = all.filter((one) => one.catalog.cluster !== catalog.cluster);
  const returned = catalog.predecessors.find(({ origin, snapshot }) =>
    others.some((one) => one.catalog.cluster === origin.cluster && one.snapshot !== snapshot),
  );
  return others.length === 0 ? undefined : (returned?.origin ?? catalog.origin);
}

/** Completes the sentence "This cluster is …". */
export const originText = ({ cluster, at, isElsewhere }: Origin): string =>
  isElsewhere
    ? `a copy of the cluster ${cluster}, started elsewhere at ${timeText(at)}`
    : `a branch of the cluster ${cluster} since ${timeText(at)} (it was rolled back, or another ` +
      'installation had continued those backups)';

/** Describes how a cluster is related to the others. Each phrase completes "This cluster is …". */
export function relationsOf(archived: Archived, all: readonly Archived[]): readonly string[] {
  const origin = originOf(archived.catalog, all);
  const successors = all.filter(({ catalog }) => predecessorsOf(catalog, all).includes(archived));
  return [
    ...(origin === undefined ? [] : [originText(origin)]),
    ...successors.map(({ catalog }) => `retired, and has moved to the cluster ${catalog.cluster}`),
  ];
}

/** The catalog's fields after its cluster has been declared the move of its origin. */
export function afterMove(
  catalog: Catalog,
  origin: Origin,
  original: Archived | undefined,
): Pick<Catalog, 'origin' | 'predecessors'> {
  const kept = catalog.predecessors.filter((one) => one.origin.cluster !== origin.cluster);
  if (original === undefined) return { origin: undefined, predecessors: kept };
  const { snapshot, catalog: earlier } = original;
  const adopted = { origin, adoptedAt: Date.now(), snapshot };
  return {
    origin: earlier.origin,
    predecessors: [...kept, adopted, ...earlier.predecessors],
  };
}

/**
 * The predecessors whose backups have expired. The retention counts from the adoption, which leaves
 * time to notice a mistaken one.
 * @param uploaded the successor's catalog that a restore would find
 */
export function expiredOf(uploaded: Catalog, all: readonly Archived[]): readonly Archived[] {
  const { predecessors } = uploaded;
  const expired = predecessors.filter(({ adoptedAt }) => isBeyondRetention(adoptedAt, uploaded));
  return predecessorsOf({ ...uploaded, predecessors: expired }, all);
}
