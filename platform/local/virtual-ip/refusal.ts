import { existsSync, readFileSync } from 'node:fs';
import { Problem } from '../../../common/errors/problem.ts';

/** The system properties that determine whether this user may create and configure namespaces. */
export interface SystemFacts {
  readonly platform: string;
  readonly isContainer: boolean;
  /** The value of a sysctl, such as `user.max_user_namespaces`; undefined if it does not exist. */
  readonly sysctl: (name: string) => string | undefined;
}

export const thisSystem = (): SystemFacts => ({
  platform: process.platform,
  isContainer: ['/.dockerenv', '/run/.containerenv'].some((path) => existsSync(path)),
  sysctl: (name) => {
    try {
      return readFileSync(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').trim();
    } catch {
      return undefined;
    }
  },
});

/**
 * The sysctls that can forbid user namespaces, as [name, forbidding value, allowing value,
 * explanation].
 */
const SYSCTLS = [
  ['user.max_user_namespaces', '0', '10000', 'User namespaces are disabled'],
  ['kernel.unprivileged_userns_clone', '0', '1', 'Only root may create user namespaces'],
  [
    'kernel.apparmor_restrict_unprivileged_userns',
    '1',
    '0',
    'AppArmor restricts user namespaces, as it does by default since Ubuntu 24.04',
  ],
] as const;

function causeAndRemedy({ platform, isContainer, sysctl }: SystemFacts, error: string): string {
  if (platform !== 'linux')
    return 'It needs the network namespaces of Linux. Run holdfast in a Linux virtual machine';
  if (/ENOENT|failed to execute|unrecognized option/.test(error))
    return 'It needs unshare and nsenter. Install util-linux 2.36 or later';
  if (/unknown device type|not supported/i.test(error))
    return 'The kernel lacks virtual interfaces. Run sudo modprobe -a veth bridge';
  if (/nftables/.test(error))
    return 'Run sudo modprobe -a nf_tables nft_ct nft_nat nft_chain_nat nft_dup_ipv4';
  for (const [name, forbids, allows, reason] of SYSCTLS) {
    if (sysctl(name) === forbids)
      return `${reason}. An administrator can allow them, for all users, with sudo sysctl -w ${name}=${allows}`;
  }
  return isContainer
    ? "The container's security profile forbids user namespaces. Run holdfast on the host, or start the container with --security-opt seccomp=unconfined --security-opt apparmor=unconfined"
    : 'A security policy, such as seccomp or SELinux, may forbid user namespaces. Check that unshare --user --map-root-user --net true succeeds';
}

/** Explains why the virtual IP cannot be set up here, and what to do. */
export function refusal(facts: SystemFacts, cause?: Error): Problem {
  const error = cause?.message ?? '';
  return new Problem(
    `Setting up the virtual IP failed. ${causeAndRemedy(facts, error)}, or set ` +
      `edge.virtualIp.enabled to false.${error === '' ? '' : `\nCause: ${error}`}`,
    { code: 'UNSUPPORTED_PLATFORM', cause },
  );
}
