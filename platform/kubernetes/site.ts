import { whyNoSite } from '../../common/config/sections/site.ts';
import {
  APP,
  CERTIFICATE_SECRET,
  LABELS,
  labelSelector,
  PORTS,
  SECRET,
  STATE_CONFIG_MAP,
  STATE_KEYS,
  WORKLOADS,
} from '../../common/deployment/kubernetes.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { accountKey, secretNameOf } from '../../common/mysql/database-names.ts';
import { SECRET_KEYS } from '../../common/security/secrets.ts';
import { serviceAddress } from '../maintenance/databases/secret.ts';
import { refusal, type SharedSecrets, type SiteAdapter } from '../site/invitation.ts';
import { secretStore } from './data/database-secrets.ts';
import { installedSettings } from './installed-settings.ts';
import { secretValues } from './objects.ts';
import { installedShards } from './shard-count.ts';

async function readLogins(kube: Kube): Promise<SharedSecrets['logins']> {
  return (await kube.list('secrets', labelSelector())).flatMap(({ metadata, data }) => {
    const { database = '', user, password } = secretValues(data);
    if (user === undefined || password === undefined) return [];
    const key = [database, accountKey(user)].find((one) => secretNameOf(one) === metadata.name);
    return key === undefined
      ? []
      : [{ ...(key !== database && { key }), database, user, password }];
  });
}

async function readSource(kube: Kube): ReturnType<SiteAdapter['readSource']> {
  const settings = await installedSettings(kube, await installedShards(kube), 'invite a standby');
  const why =
    whyNoSite(settings) ??
    (settings.site.peerPort === 0 ? "set site.peerPort to the port of the standby's gateway" : '');
  if (why !== '') throw refusal(`Cannot invite a standby: ${why}.`);
  const passwords = secretValues((await kube.get('secrets', SECRET.name)).data);
  const tls = secretValues((await kube.get('secrets', CERTIFICATE_SECRET.name)).data);
  const { host } = serviceAddress(kube.namespace, true, 0, settings.cluster.domain);
  const secrets = {
    passwords: Object.fromEntries(SECRET_KEYS.map((key) => [key, passwords[key] ?? ''])),
    ca: tls[CERTIFICATE_SECRET.ca] ?? '',
    key: tls[CERTIFICATE_SECRET.caKey] ?? '',
    logins: await readLogins(kube),
  };
  return { gateway: { host, port: PORTS.gateway }, secrets };
}

async function checkPlace(kube: Kube): Promise<void> {
  const { namespace } = kube;
  if ((await kube.find('namespaces', namespace)) === undefined)
    throw refusal(
      `The namespace ${namespace} does not exist. Run kubectl create namespace ${namespace}.`,
    );
  const found = await Promise.all([
    kube.list('claims', labelSelector(WORKLOADS.mysql)).then(([first]) => first),
    kube.find('statefulSets', WORKLOADS.mysql),
    kube.find('configMaps', STATE_CONFIG_MAP),
    kube.find('secrets', SECRET.name),
    kube.find('secrets', CERTIFICATE_SECRET.name),
  ]);
  if (found.some((object) => object !== undefined))
    throw refusal(`The namespace ${namespace} has an installation, or its data. Choose a new one.`);
}

export const kubernetesSite = (kube: Kube): SiteAdapter => ({
  platform: 'kubernetes',
  readSource: () => readSource(kube),
  checkPlace: () => checkPlace(kube),
  async prepare(site, { passwords, ca, key, logins }) {
    const named = (name: string) => ({ name, labels: { [LABELS.name]: APP } });
    // This comes first, so that no installation can start here with the passwords but as a new cluster.
    const data = { [STATE_KEYS.site]: JSON.stringify(site) };
    await kube.create('configMaps', { metadata: named(STATE_CONFIG_MAP), data });
    await kube.create('secrets', { metadata: named(SECRET.name), stringData: passwords });
    await kube.create('secrets', {
      metadata: named(CERTIFICATE_SECRET.name),
      stringData: { [CERTIFICATE_SECRET.ca]: ca, [CERTIFICATE_SECRET.caKey]: key },
    });
    for (const login of logins)
      await secretStore(kube, 0).write(login, serviceAddress(kube.namespace, true, 0));
  },
});
