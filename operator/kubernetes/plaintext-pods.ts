import { COUNTS, LABELS, WORKLOADS } from '../../common/kubernetes.ts';

/** The fields of a pod that show whether it uses TLS. */
export interface TlsPod {
  readonly metadata: { readonly labels?: Readonly<Record<string, string>> };
  readonly spec: {
    readonly volumes?: readonly { readonly name: string }[];
    readonly containers: readonly { readonly env?: readonly { readonly name: string }[] }[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

const ofWorkloads = (pods: readonly TlsPod[], ...names: readonly string[]): readonly TlsPod[] =>
  pods.filter(({ metadata }) => names.includes(metadata.labels?.[LABELS.component] ?? ''));

const hasCertificate = ({ spec }: TlsPod): boolean =>
  spec.volumes?.some(({ name }) => name === 'certificate') === true;

const hasCa = ({ spec }: TlsPod): boolean =>
  spec.containers.some(({ env = [] }) => env.some(({ name }) => name === 'MYSQL_CA'));

const hasEnded = ({ status }: TlsPod): boolean =>
  status?.phase === 'Failed' || status?.phase === 'Succeeded';

const isReady = ({ status }: TlsPod): boolean =>
  status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true;

/** Whether a member's pod is one of 0.1.0. */
export const hasPlaintextMember = (pods: readonly TlsPod[]): boolean =>
  !ofWorkloads(pods, WORKLOADS.mysql).every(hasCertificate);

/** Whether all members serve with a certificate, and no client of 0.1.0 runs any more. */
export const allUseTls = (pods: readonly TlsPod[]): boolean =>
  ofWorkloads(pods, WORKLOADS.mysql).filter(hasCertificate).filter(isReady).length >=
    COUNTS.mysql &&
  ofWorkloads(pods, WORKLOADS.web, WORKLOADS.operator).every((pod) => hasCa(pod) || hasEnded(pod));
