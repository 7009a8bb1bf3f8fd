import { podNames, PORTS } from '../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { USERS } from '../../common/names.ts';
import type { Fault, Offer } from '../../dashboard/protocol.ts';
import { OnKubernetes } from '../../dashboard/server/platforms/kubernetes.ts';
import type { ShardAccess } from '../../dashboard/server/test-load.ts';
import type { OpenShard } from '../../dashboard/server/watched-shards.ts';
import { memberTls } from '../../platform/kubernetes/access/member-tls.ts';
import type { Cuts } from '../../platform/kubernetes/partitions.ts';
import { findStack, InstalledStack } from '../../platform/kubernetes/status/installed-stack.ts';
import { PolledProbes } from '../../platform/kubernetes/status/polled-probes.ts';

/** Replaces {@link permissionsOf} in a read-only dashboard, which must not even dry-run a pod. */
export const NO_FAULTS: Required<Offer> = { faults: [], hint: '' };

/**
 * Gives the dashboard access to shards 1 and above on Kubernetes. Each shard has its own namespace
 * and RBAC permissions.
 */
export class ShardsOnKubernetes {
  /** The probes of all shards, because the status of shard 0 covers the others. */
  readonly probes: PolledProbes = new PolledProbes();
  readonly #first: InstalledStack;
  readonly #cuts: Cuts;
  readonly #isReadOnly: boolean;
  readonly #stacks: InstalledStack[] = [];
  readonly #closing = new AbortController();

  constructor(first: InstalledStack, cuts: Cuts, isReadOnly: boolean) {
    this.#isReadOnly = isReadOnly;
    this.#first = first;
    this.#cuts = cuts;
    this.probes.add(first);
  }

  readonly open: OpenShard = async (shard) => {
    const kube = this.#first.kube.in(shardNamespace(this.#first.kube.namespace, shard));
    const stack = new InstalledStack(await findStack(kube, this.#closing.signal));
    try {
      let platform: OnKubernetes | undefined = undefined;
      const access = this.#isReadOnly ? undefined : await accessTo(stack, () => platform);
      platform = new OnKubernetes({
        stack,
        probes: this.probes,
        cuts: this.#cuts,
        ...(this.#isReadOnly ? NO_FAULTS : await permissionsOf(stack, this.#cuts)),
        // Only shard 0 runs nginx, so these two nginx callbacks do nothing for the other shards.
        addressOf: () => '',
        edgeBroken: () => undefined,
      });
      this.#closing.signal.throwIfAborted();
      this.#stacks.push(stack);
      this.probes.add(stack);
      return { platform, ...(access && { access }) };
    } catch (error) {
      stack.forwards.close();
      throw error;
    }
  };

  close(): void {
    this.#closing.abort();
    for (const stack of this.#stacks) stack.forwards.close();
  }
}

/**
 * Forwards local ports to a shard's members and to its operator leader. The forwards follow pod
 * replacements and leader changes.
 */
export async function accessTo(
  stack: InstalledStack,
  platform: () => OnKubernetes | undefined,
): Promise<ShardAccess> {
  const { forwards } = stack;
  const sqlPassword = stack.password(USERS.operator);
  const sqlTls = await memberTls(stack.kube);
  const members = podNames('mysql').map(async (name) => [
    name,
    await forwards.relay(() => platform()?.podOf(name), PORTS.mysql),
  ]);
  return {
    sqlPorts: Object.fromEntries(await Promise.all(members)),
    operatorPort: await forwards.relay(() => platform()?.leader, PORTS.operator),
    sqlPassword,
    sqlTls,
  };
}

/**
 * Lists the faults that the current user has the RBAC permissions to inject, with a hint about
 * missing permissions.
 */
export async function permissionsOf(
  { kube }: InstalledStack,
  cuts: Cuts,
): Promise<Required<Offer>> {
  const may = (verb: string, subresource = ''): Promise<boolean> =>
    kube.may({ verb, resource: 'pods', subresource, namespace: kube.namespace }).catch(() => false);
  const [exec, remove, cut] = await Promise.all([
    may('get', 'exec').then((mayGet) => mayGet && may('create', 'exec')),
    may('delete'),
    cuts.isAllowed(),
  ]);
  const faults: readonly Fault[] = [
    ...(exec ? (['kill', 'freeze'] as const) : []),
    ...(cut ? (['cut'] as const) : []),
    ...(remove ? (['delete'] as const) : []),
  ];
  const missing = [
    ...(exec ? [] : ['Kill and freeze need the RBAC permission to get and create pods/exec.']),
    ...(remove ? [] : ['Delete needs the RBAC permission to delete pods.']),
    ...(cut ? [] : ['Network partitions need the permission to run privileged pods.']),
  ];
  return { faults, hint: missing.join(' ') };
}
