import { mebibytes } from '../../../common/config/quantity.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { EXPANDABLE_CLAIMS, GROW_TO_ANNOTATION } from '../../../common/deployment/volumes.ts';
import type { Claim } from '../../../common/kubernetes-client/resources.ts';
import { podsIn, statefulSetIn, type Live } from './live.ts';

/* A claim template is immutable, so the controller treats a larger `storage.size` as `growTo`. */

type Expandable = keyof typeof EXPANDABLE_CLAIMS;
const EXPANDABLE: readonly Expandable[] = ['mysql', 'backup'];

/** A claim that is to be expanded. */
export interface Expansion {
  readonly workload: Expandable;
  readonly claim: Claim;
  readonly size: string;
}

const larger = (a: string, b: string): string => (mebibytes(b) > mebibytes(a) ? b : a);
const requestOf = ({ spec }: Claim): string => spec.resources?.requests?.['storage'] ?? '';

const claimsOf = (live: Live, workload: Expandable): readonly Claim[] =>
  live.claims.filter(({ metadata }) => EXPANDABLE_CLAIMS[workload].includes(metadata.name));

/**
 * The smallest claim that has outlived its StatefulSet and its pods, as after `holdfast uninstall`.
 * Orphaned pods mean that an administrator is replacing the claim template.
 */
function leftoverSize(live: Live, workload: Expandable): string | undefined {
  if (podsIn(live, workload).length > 0) return undefined;
  const bound = claimsOf(live, workload).filter(({ status }) => status.phase === 'Bound');
  return bound.map(requestOf).toSorted((a, b) => mebibytes(a) - mebibytes(b))[0];
}

/** The `size` and `growTo` of a live StatefulSet, or of the claims that a new one would get. */
function storageIn(live: Live, workload: Expandable): { size: string; growTo: string } | undefined {
  const set = statefulSetIn(live, live.namespace, workload);
  const size =
    set?.spec.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.['storage'] ??
    leftoverSize(live, workload);
  if (size === undefined) return undefined;
  return { size, growTo: set?.metadata.annotations?.[GROW_TO_ANNOTATION] ?? '' };
}

/** An expansion counts only once a claim has been changed, so a refused one can be taken back. */
export function* shrunkVolumes(settings: Settings, live: Live): Generator<string> {
  for (const workload of EXPANDABLE) {
    const current = storageIn(live, workload);
    if (current === undefined) continue;
    const hasGrown = claimsOf(live, workload).some(
      (claim) => mebibytes(requestOf(claim)) >= mebibytes(current.growTo),
    );
    const least = hasGrown ? larger(current.size, current.growTo) : current.size;
    const { size, growTo } = settings[workload].storage;
    if (mebibytes(larger(size, growTo)) < mebibytes(least))
      yield `${workload}.storage.size: volumes cannot shrink from ${least} to ${larger(size, growTo)}. Set it to at least ${least}`;
  }
}

/** Returns the settings with the sizes of the live claim templates. */
export function withLiveSizes(settings: Settings, live: Live): Settings {
  const storageOf = (workload: Expandable): Settings[Expandable]['storage'] => {
    const wanted = settings[workload].storage;
    const { size = wanted.size } = storageIn(live, workload) ?? {};
    if (mebibytes(size) === mebibytes(wanted.size)) return wanted;
    return { ...wanted, size, growTo: larger(wanted.size, wanted.growTo) };
  };
  return {
    ...settings,
    mysql: { ...settings.mysql, storage: storageOf('mysql') },
    backup: { ...settings.backup, storage: storageOf('backup') },
  };
}

/** The claims that the operator will expand because of a changed `growTo`. */
export const newExpansions = (settings: Settings, live: Live): readonly Expansion[] =>
  EXPANDABLE.flatMap((workload) => {
    const size = settings[workload].storage.growTo;
    if (size === (storageIn(live, workload)?.growTo ?? size)) return [];
    return claimsOf(live, workload)
      .filter(({ status }) => status.phase === 'Bound')
      .filter((claim) => mebibytes(requestOf(claim)) < mebibytes(size))
      .map((claim) => ({ workload, claim, size }));
  });

/** Describes the claims that have not reached their `growTo`. */
export const unexpandedClaims = (live: Live): readonly string[] =>
  EXPANDABLE.flatMap((workload) => {
    const { growTo = '' } = storageIn(live, workload) ?? {};
    return claimsOf(live, workload)
      .filter(({ status }) => mebibytes(status.capacity?.['storage'] ?? '') < mebibytes(growTo))
      .map(
        ({ metadata }) =>
          `The claim ${metadata.namespace}/${metadata.name} has not grown to ${growTo}`,
      );
  });
