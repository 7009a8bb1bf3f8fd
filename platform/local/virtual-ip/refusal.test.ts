import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusal } from './refusal.ts';

const DENIED = 'unshare: write failed /proc/self/uid_map: Operation not permitted';

const explain = (error: string, sysctls: Record<string, string> = {}, facts = {}) =>
  refusal(
    { platform: 'linux', isContainer: false, sysctl: (name) => sysctls[name], ...facts },
    new Error(error),
  ).message;

test("the virtual IP's setup error names the sysctl that forbids user namespaces", () => {
  assert.equal(
    explain(DENIED, { 'kernel.apparmor_restrict_unprivileged_userns': '1' }),
    'Setting up the virtual IP failed. AppArmor restricts user namespaces, as it does by default ' +
      'since Ubuntu 24.04. An administrator can allow them, for all users, with sudo sysctl -w ' +
      'kernel.apparmor_restrict_unprivileged_userns=0, or set edge.virtualIp.enabled to false.\n' +
      `Cause: ${DENIED}`,
  );
  assert.match(explain(DENIED, { 'user.max_user_namespaces': '0' }), /max_user_namespaces=10000/);
  assert.doesNotMatch(explain(DENIED, { 'user.max_user_namespaces': '5' }), /sysctl/);
});

test("the virtual IP's setup error suggests a fix for macOS, containers, missing programs and missing kernel modules", () => {
  assert.match(explain('', {}, { platform: 'darwin' }), /Linux virtual machine/);
  assert.match(explain(DENIED, {}, { isContainer: true }), /seccomp=unconfined/);
  assert.match(explain('spawn unshare ENOENT'), /Install util-linux/);
  assert.match(explain('Error: Unknown device type.'), /modprobe -a veth bridge/);
  assert.match(explain('Loading the nftables rules failed'), /modprobe -a nf_tables/);
});
