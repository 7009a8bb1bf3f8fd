import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import { annotationOf, HELD, imageOf, type Members } from '../installation/releases.ts';
import { readyPods, statefulSetIn, type Live } from './live.ts';
import type { Rendered } from './objects.ts';
import { refused, waiting, type Obstacle } from './resource.ts';

/** The result of running an image with a StatefulSet's MySQL options. */
export type Probe =
  | { readonly kind: 'pending' }
  | { readonly kind: 'ran'; readonly version: string; readonly problems: readonly string[] }
  | { readonly kind: 'unusable'; readonly message: string }
  | { readonly kind: 'failed'; readonly message: string };

export type Prober = (members: Members, image: string) => Probe;

const optionsOf = ({ spec }: Members): string =>
  spec.template.spec?.containers[0]?.env?.find(({ name }) => name === 'MYSQL_OPTIONS')?.value ?? '';

function unfinished(probe: Exclude<Probe, { kind: 'ran' }>, image: string): Obstacle {
  if (probe.kind === 'unusable') return refused('InvalidSpec', [`images.mysql: ${probe.message}`]);
  const failure = probe.kind === 'failed' ? `. The last attempt failed: ${probe.message}` : '';
  return waiting(
    'CheckingMysql',
    `Checking ${image} and mysql.config in a temporary pod${failure}`,
  );
}

function check(wanted: Members, live: Live, probe: Prober): Obstacle | undefined {
  const { name, namespace = '' } = wanted.metadata;
  const running = statefulSetIn(live, namespace, name);
  const image = imageOf(wanted.spec.template.spec);
  const current =
    running && (annotationOf(running, HELD)?.running ?? imageOf(running.spec.template.spec));
  if (running && image === current && optionsOf(wanted) === optionsOf(running)) return undefined;
  const result = probe(wanted, image);
  if (result.kind !== 'ran') return unfinished(result, image);
  if (current !== undefined && image !== current) {
    const old = probe(wanted, current);
    // An image that does not run must be replaceable. A member still refuses data of another series.
    if (old.kind === 'pending' || old.kind === 'failed') return unfinished(old, current);
    if (old.kind === 'ran' && seriesOf(old.version) !== seriesOf(result.version)) {
      // After a reinstallation, the live image can be the wrong one for the volumes.
      const ifDown =
        readyPods(live, name, namespace).length > 0
          ? ''
          : `. If the members log that their data is of ${seriesOf(result.version)}, instead run kubectl -n ${namespace} delete statefulset ${name}, which keeps the volumes`;
      return refused('OtherMysqlSeries', [
        `images.mysql: ${image} is MySQL ${seriesOf(result.version)}, and the members in ${namespace} run ${seriesOf(old.version)}. ` +
          `Set it to ${current}. To change the series, run holdfast upgrade-mysql first${ifDown}`,
      ]);
    }
  }
  return result.problems.length > 0 ? refused('InvalidSpec', result.problems) : undefined;
}

/** Checks a new MySQL image and new options before any member gets them. */
export function checkMysql(
  objects: readonly Rendered[],
  live: Live,
  probe: Prober,
): Obstacle | undefined {
  for (const object of objects) {
    if (object.kind !== 'StatefulSet' || object.metadata.name !== WORKLOADS.mysql) continue;
    const obstacle = check(object as Rendered & Members, live, probe);
    if (obstacle !== undefined) return obstacle;
  }
  return undefined;
}
