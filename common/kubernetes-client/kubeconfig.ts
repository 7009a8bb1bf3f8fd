import { existsSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { BlockList, isIP } from 'node:net';
import { homedir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import type * as Library from '@kubernetes/client-node';
import { Problem } from '../errors/problem.ts';

const require = createRequire(import.meta.url);

/** Loads the client library lazily: it takes almost a second, and local commands do not need it. */
export const library = (): typeof Library => require('@kubernetes/client-node') as typeof Library;

/**
 * Loads the current kubeconfig, or the pod's service account if there is none. As in kubectl, the
 * first definition wins when files are merged. The client library's own loader would use the last
 * file's current context, and fall back to localhost:8080.
 * @throws Problem when no cluster is configured
 */
export function defaultKubeConfig(env = process.env): Library.KubeConfig {
  const { KUBECONFIG = '', KUBERNETES_SERVICE_HOST } = env;
  const paths = KUBECONFIG || join(homedir(), '.kube', 'config');
  const files = paths
    .split(delimiter)
    .filter((path) => existsSync(path) && statSync(path).size > 0)
    .map(load);
  const config = new (library().KubeConfig)();
  if (files.length === 0 && !KUBECONFIG && KUBERNETES_SERVICE_HOST) {
    config.loadFromCluster();
    return config;
  }
  config.loadFromOptions({
    clusters: files
      .flatMap((file) => file.clusters)
      .map((cluster) => ({
        ...cluster,
        proxyUrl: cluster.proxyUrl ?? proxyFor(cluster.server, env),
        // Without this, the client library rejects an http:// server such as `kubectl proxy`.
        skipTLSVerify: cluster.skipTLSVerify || cluster.server.startsWith('http:'),
      })),
    users: files.flatMap((file) => file.users),
    contexts: files.flatMap((file) => file.contexts),
    currentContext: files.find((file) => file.currentContext)?.currentContext ?? '',
  });
  const cluster = config.getCurrentCluster();
  if (cluster !== null) {
    config.users = config.users.map((user) => withExecInfo(user, cluster));
    return config;
  }
  throw new Problem(
    `No Kubernetes cluster is configured in ${paths}. Set KUBECONFIG, or select a context with ` +
      'kubectl config use-context.',
    { code: 'KUBECTL_FAILED' },
  );
}

function load(path: string): Library.KubeConfig {
  const config = new (library().KubeConfig)();
  try {
    config.loadFromFile(path, { onInvalidEntry: 'filter' });
    const { clusters, users } = library().loadYaml<Entries>(readFileSync(path, 'utf8'));
    config.clusters = config.clusters.map((cluster) => ({
      ...cluster,
      extensions: clusters?.find(({ name }) => name === cluster.name)?.cluster.extensions,
    }));
    config.users = config.users.map((user) => {
      const entry = users?.find(({ name }) => name === user.name)?.user ?? {};
      return { ...user, groups: entry['as-groups'], ...credentialsOf(entry, dirname(path)) };
    });
    return config;
  } catch (error) {
    // Keep only the first line: the rest of a YAML error quotes the file, which holds credentials.
    const [reason] = (error as Error).message.split('\n');
    throw new Problem(`Reading ${path} failed: ${reason}. Correct it, or set KUBECONFIG.`, {
      code: 'KUBECTL_FAILED',
    });
  }
}

/** The kubeconfig fields that the client library ignores. */
interface Entries {
  readonly clusters?: readonly { name: string; cluster: Extensions }[] | null;
  readonly users?: readonly UserEntry[] | null;
}

interface Extensions {
  readonly extensions?: readonly { name: string; extension: unknown }[] | null;
}

interface UserEntry {
  readonly name: string;
  readonly user: {
    readonly 'as-groups'?: readonly string[];
    readonly tokenFile?: string;
    readonly exec?: {
      apiVersion: string;
      command: string;
      env?: readonly object[] | null;
      provideClusterInfo?: boolean;
    };
  };
}

/** Resolves `tokenFile` and relative plugin paths, which the client library does not support. */
function credentialsOf({ tokenFile, exec }: UserEntry['user'], directory: string): object {
  const file = tokenFile && resolve(directory, tokenFile);
  if (file && existsSync(file)) return { token: readFileSync(file, 'utf8').trim() };
  if (!exec) return {};
  const command = exec.command.includes('/') ? resolve(directory, exec.command) : exec.command;
  return { exec: { ...exec, command } };
}

/** Gives a credential plugin its input, KUBERNETES_EXEC_INFO. */
function withExecInfo(user: Library.User, current: Library.Cluster & Extensions): Library.User {
  const exec = user.exec as UserEntry['user']['exec'];
  if (!exec) return user;
  const { caData, caFile, extensions } = current;
  const cluster = {
    server: current.server,
    'tls-server-name': current.tlsServerName,
    'insecure-skip-tls-verify': current.skipTLSVerify,
    'certificate-authority-data':
      caFile && existsSync(caFile) ? readFileSync(caFile, 'base64') : caData,
    'proxy-url': current.proxyUrl,
    config: extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension,
  };
  const spec = { interactive: false, ...(exec.provideClusterInfo === true && { cluster }) };
  const value = JSON.stringify({ apiVersion: exec.apiVersion, kind: 'ExecCredential', spec });
  const env = [...(exec.env ?? []), { name: 'KUBERNETES_EXEC_INFO', value }];
  return { ...user, exec: { ...exec, env } };
}

/** Builds the impersonation header for `as-groups`. The client library handles only `as`. */
export function groupHeaders(config: Library.KubeConfig): Record<string, string[]> {
  const groups = (config.getCurrentUser() as { groups?: string[] } | null)?.groups;
  return groups ? { 'Impersonate-Group': groups } : {};
}

/** The proxy that HTTPS_PROXY and NO_PROXY select for an API server. */
function proxyFor(server: string, env: NodeJS.ProcessEnv): string | undefined {
  const { HTTPS_PROXY = '', https_proxy = '', NO_PROXY = '', no_proxy = '' } = env;
  const proxy = HTTPS_PROXY || https_proxy;
  const url = URL.parse(server);
  if (!proxy || url?.protocol !== 'https:') return undefined;
  const exempt = `localhost,127.0.0.0/8,::1,${NO_PROXY || no_proxy}`.split(',');
  if (exempt.some((entry) => covers(entry.trim().toLowerCase(), url))) return undefined;
  return proxy.includes('://') ? proxy : `http://${proxy}`;
}

/** Whether an entry of NO_PROXY (a domain, an address or a CIDR block) covers a server. */
function covers(entry: string, { hostname, port }: URL): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  const [network = '', bits] = entry.split('/');
  if (bits !== undefined && isIP(network) !== 0) {
    const family = isIP(network) === 4 ? 'ipv4' : 'ipv6';
    const block = new BlockList();
    block.addSubnet(network, Number(bits), family);
    return block.check(host, family);
  }
  const suffix = entry.replace(/^\*?\.?/, '.');
  return entry === '*' || [`.${host}`, `.${host}:${port || 443}`].some((h) => h.endsWith(suffix));
}
