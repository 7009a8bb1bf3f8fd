import { hash } from 'node:crypto';
import { existsSync, globSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import { POD_IDENTITY_FILES } from '../../../common/deployment/kubernetes.ts';

/*
 * Identifies where a backup process runs, by facts that survive a restart and that a copy lacks.
 * See docs/guides/backup.md#copies-of-an-installation.
 */

export interface Place {
  /** Each of these must stay the same. A fact that is unknown on either side is skipped. */
  readonly facts: Readonly<Record<string, string>>;
  /**
   * What a cloned disk does not carry along, strongest first. The first kind that both sides have
   * decides, and one common value is enough.
   */
  readonly marks: Readonly<Record<string, readonly string[]>>;
}

/** The claims of a ServiceAccount token. */
interface Claims {
  readonly 'kubernetes.io': {
    readonly namespace: string;
    readonly serviceaccount: { readonly name: string; readonly uid: string };
  };
}

function textOf(...path: readonly string[]): string {
  try {
    return readFileSync(join(...path), 'utf8').trim();
  } catch {
    return '';
  }
}

/** The API server assigns a ServiceAccount's UID, and no restore of Kubernetes objects keeps it. */
function placeOfPod(root: string): Place | undefined {
  const { mountPath, token, ca } = POD_IDENTITY_FILES;
  if (!existsSync(join(root, mountPath))) return undefined;
  const [, payload = ''] = readFileSync(join(root, mountPath, token), 'utf8').split('.');
  const claims = JSON.parse(Buffer.from(payload, 'base64url').toString()) as Claims;
  const { namespace, serviceaccount: account } = claims['kubernetes.io'];
  return {
    facts: { namespace },
    marks: {
      [`account ${account.name}`]: [account.uid],
      authority: [hash('sha256', readFileSync(join(root, mountPath, ca)))],
    },
  };
}

/** The permanent addresses of the network adapters, without virtual and randomized ones. */
const hardwareAddresses = (root: string): readonly string[] =>
  globSync('sys/class/net/*', { cwd: root })
    .map((adapter) => join(root, adapter))
    .filter((path) => existsSync(join(path, 'device')) && textOf(path, 'addr_assign_type') === '0')
    .map((path) => textOf(path, 'address'))
    .filter((address) => /[1-9a-f]/.test(address));

function placeOnMachine(directory: string, root: string): Place {
  const { ino, birthtimeNs: birth, ctimeNs } = statSync(directory, { bigint: true });
  // Where birth times are not available, Node reports 0 or the time of the last change.
  const hasBirth = birth !== 0n && birth !== ctimeNs;
  const hardware = hardwareAddresses(root);
  return {
    facts: {
      machine: textOf(root, 'etc/machine-id'),
      path: realpathSync(directory),
      inode: String(ino),
      ...(hasBirth && { birth: String(birth) }),
    },
    marks: { ...(hardware.length > 0 && { hardware }), host: [hostname()] },
  };
}

/** @param root the root of the file system that describes the machine or the pod */
export const placeOf = (directory: string, root = '/'): Place =>
  placeOfPod(root) ?? placeOnMachine(directory, root);

/** The namespace of this process's pod, if it has one. */
export const podNamespace = (): string | undefined => placeOfPod('/')?.facts['namespace'];

/** Whether a directory is still where it was recorded. */
export function isAt(recorded: Place, directory: string, root = '/'): boolean {
  const { facts, marks } = placeOf(directory, root);
  const [kind = '', values = []] = Object.entries(marks).find(([one]) => recorded.marks[one]) ?? [];
  return (
    Object.entries(facts).every(([name, value]) => (recorded.facts[name] ?? value) === value) &&
    values.some((value) => recorded.marks[kind]?.includes(value))
  );
}

/**
 * Whether a repository is copied and moved together with a working directory, because it is on the
 * same volume, or in the same data directory. That of a further shard is nested in the installation's.
 */
export function travelsWith(location: string, directory: string): boolean {
  if (!isAbsolute(location) || !existsSync(location)) return false;
  const dataDirectories = [dirname(directory), dirname(dirname(directory))].filter((path) =>
    existsSync(join(path, 'secrets.json')),
  );
  return [directory, ...dataDirectories].some(
    (path) =>
      realpathSync(location).startsWith(`${realpathSync(path)}/`) &&
      statSync(location).dev === statSync(path).dev,
  );
}
