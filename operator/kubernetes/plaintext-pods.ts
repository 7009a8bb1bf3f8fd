import type { V1Pod } from '@kubernetes/client-node';
import { COUNTS, LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';

const ofWorkloads = (pods: readonly V1Pod[], ...names: readonly string[]): readonly V1Pod[] =>
  pods.filter(({ metadata }) => names.includes(metadata?.labels?.[LABELS.component] ?? ''));

const hasCertificate = ({ spec }: V1Pod): boolean =>
  spec?.volumes?.some(({ name }) => name === 'certificate') === true;

const hasCa = ({ spec }: V1Pod): boolean =>
  (spec?.containers ?? []).some(({ env = [] }) => env.some(({ name }) => name === 'MYSQL_CA'));

const hasEnded = ({ status }: V1Pod): boolean =>
  status?.phase === 'Failed' || status?.phase === 'Succeeded';

const isReady = ({ status }: V1Pod): boolean =>
  status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true;

/** Whether any MySQL pod is still from release 0.1.0, and so has no certificate. */
export const hasPlaintextMember = (pods: readonly V1Pod[]): boolean =>
  !ofWorkloads(pods, WORKLOADS.mysql).every(hasCertificate);

/** Whether all members serve with a certificate, and no client of 0.1.0 runs any more. */
export const allUseTls = (pods: readonly V1Pod[]): boolean =>
  ofWorkloads(pods, WORKLOADS.mysql).filter(hasCertificate).filter(isReady).length >=
    COUNTS.mysql &&
  ofWorkloads(pods, WORKLOADS.web, WORKLOADS.operator).every((pod) => hasCa(pod) || hasEnded(pod));
