import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Members } from '../installation/releases.ts';
import { probeImage, probePod } from '../mysql-probe.ts';
import type { Probe, Prober } from './mysql-check.ts';

/** When a probe without a result is repeated, since a registry or a quota may have recovered. */
const RETRY_MS = 30_000;

async function run(kube: Kube, members: Members, image: string): Promise<Probe> {
  try {
    return { kind: 'ran', ...(await probeImage(kube, members, image, 'Choose another image')) };
  } catch (error) {
    const isUnusable = error instanceof Problem && error.code === 'PROGRAM_MISSING';
    return { kind: isUnusable ? 'unusable' : 'failed', message: (error as Error).message };
  }
}

/** Runs probes in the background, so that the status stays current while an image is pulled. */
export function backgroundProber(kube: Kube): Prober {
  const probes = new Map<string, { result: Probe; retryAt: number }>();
  return (members, image) => {
    const key = JSON.stringify(probePod(members, image));
    const entry = probes.getOrInsertComputed(key, () => ({
      result: { kind: 'pending' },
      retryAt: 0,
    }));
    if (performance.now() >= entry.retryAt) {
      entry.retryAt = Infinity;
      void run(kube, members, image).then((result) => {
        entry.result = result;
        if (result.kind !== 'ran') entry.retryAt = performance.now() + RETRY_MS;
      });
    }
    return entry.result;
  };
}
