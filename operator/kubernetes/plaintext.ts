import type { V1Pod } from '@kubernetes/client-node';
import { PLAINTEXT_KEY } from '../../common/config/plaintext.ts';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import type { Api, List, Paths } from '../../common/kubernetes-client/api.ts';
import { servingPrimary } from '../decide/roles.ts';
import { requireTls } from '../mysql/require-tls.ts';
import type { Operator } from '../operator.ts';
import { allUseTls, hasPlaintextMember } from './plaintext-pods.ts';
import type { State } from './state.ts';

/*
 * Release 0.1.0 had no TLS, so the operator allows plaintext connections while a rolling upgrade
 * replaces that release's pods. The operator detects such pods only through the Kubernetes API. It
 * never trusts a MySQL handshake that offers no TLS.
 */

const CONNECT_MS = 2000;

interface Cluster {
  readonly api: Api;
  readonly paths: Paths;
  readonly state: State;
}

async function listPods({ api, paths }: Cluster): Promise<readonly V1Pod[]> {
  const selector = encodeURIComponent(`${LABELS.name}=${APP}`);
  const path = `${paths.pods()}?labelSelector=${selector}`;
  return (await api.call<List<V1Pod>>({ verb: 'get', path })).items;
}

/**
 * Decides whether MySQL connections without TLS are allowed. Call this before issuing the first
 * certificates. New pods cannot start without certificates, so that order ensures that every new
 * pod sees the decision.
 * @throws ApiError
 */
export async function decidePlaintext(cluster: Cluster): Promise<boolean> {
  const stored = (await cluster.state.read())[PLAINTEXT_KEY];
  if (stored !== undefined) return stored === 'yes';
  if (!hasPlaintextMember(await listPods(cluster))) return false;
  await cluster.state.write({ [PLAINTEXT_KEY]: 'yes' });
  return true;
}

/**
 * Permanently disallows plaintext connections, once no pod needs them.
 * @throws ApiError, DeadlineError, SessionError
 */
export async function endPlaintext(cluster: Cluster, operator: Operator): Promise<void> {
  if ((await cluster.state.read())[PLAINTEXT_KEY] !== 'yes') return;
  if (!allUseTls(await listPods(cluster))) return;
  const { context, loop, access } = operator;
  const { members } = loop.observe();
  const primary = servingPrimary(members)?.name;
  const member = context.platform.members.find(({ name }) => name === primary);
  if (member === undefined || loop.isChangePending || context.platform.paused()) return;
  const { open, login } = access;
  const session = await open({ member, login, via: 'admin', deadlineMs: CONNECT_MS });
  if (!(await requireTls(session, members.length - 1).finally(session.end))) return;
  await cluster.state.write({ [PLAINTEXT_KEY]: 'no' });
  context.journal.note('TLS_REQUIRED', "All pods use TLS, and holdfast's accounts now require it");
}
