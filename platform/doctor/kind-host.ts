import { existsSync, readFileSync } from 'node:fs';
import { judged, observe, ok, warning, type Finding, type Observed } from './finding.ts';

/*
 * Doctor checks of a machine that runs kind (Kubernetes in Docker). Its nodes share the host's
 * kernel, so the host's AppArmor profiles and inotify limits affect the pods.
 */

export interface KindHost {
  readonly confinesMysqld: Observed<boolean>;
  readonly inotify: Observed<Readonly<Record<keyof typeof INOTIFY, number>>>;
}

/** The inotify limits that kind's documentation recommends for a multi-node cluster. */
const INOTIFY = { max_user_instances: 512, max_user_watches: 524_288 } as const;
const PROFILES = '/etc/apparmor.d';
const PROFILE = 'usr.sbin.mysqld';

function confinesMysqld(): boolean {
  const enabled = '/sys/module/apparmor/parameters/enabled';
  if (!existsSync(enabled) || readFileSync(enabled, 'utf8').trim() !== 'Y') return false;
  try {
    const loaded = readFileSync('/sys/kernel/security/apparmor/profiles', 'utf8');
    return /^\S*mysqld \(enforce\)$/m.test(loaded);
  } catch {
    // Only root can list the loaded AppArmor profiles, so fall back to the files that are loaded at
    // boot.
    return existsSync(`${PROFILES}/${PROFILE}`) && !existsSync(`${PROFILES}/disable/${PROFILE}`);
  }
}

const limit = (name: keyof typeof INOTIFY): number =>
  Number(readFileSync(`/proc/sys/fs/inotify/${name}`, 'utf8'));

/**
 * Inspects the machine that runs kind.
 * @returns undefined on systems other than Linux, because kind runs in a virtual machine there
 */
export async function observeKindHost(): Promise<KindHost | undefined> {
  if (process.platform !== 'linux') return undefined;
  return {
    confinesMysqld: await observe(confinesMysqld),
    inotify: await observe(() => ({
      max_user_instances: limit('max_user_instances'),
      max_user_watches: limit('max_user_watches'),
    })),
  };
}

export function checkKindHost(host: KindHost | undefined): readonly Finding[] {
  if (host === undefined) return [];
  return [
    ...judged('apparmor', host.confinesMysqld, (isConfined) => [
      isConfined
        ? warning(
            'apparmor',
            "This machine's AppArmor profile for mysqld also applies in the pods of kind, where it keeps MySQL from starting.",
            `If you use kind, unload it until the next boot: sudo apparmor_parser -R ${PROFILES}/${PROFILE}`,
          )
        : ok('apparmor', 'No AppArmor profile confines mysqld.'),
    ]),
    ...judged('inotify', host.inotify, (limits) => {
      const names = Object.keys(INOTIFY) as (keyof typeof INOTIFY)[];
      const low = names.filter((name) => limits[name] < INOTIFY[name]);
      if (low.length === 0) return [ok('inotify', 'The limits suffice for kind.')];
      const values = low.map((name) => `fs.inotify.${name} is ${limits[name]}`).join(' and ');
      const raised = low.map((name) => `fs.inotify.${name}=${INOTIFY[name]}`).join(' ');
      const cause = `${values}, so pods on kind can fail with "too many open files".`;
      return [warning('inotify', cause, `If you use kind, run sudo sysctl ${raised}`)];
    }),
  ];
}
