import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { isAlive, signalGroup } from '../../common/system/processes.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import { pathsIn, syncProxyName } from '../../platform/local/stack/layout.ts';
import { runningRecord, type SupervisorRecord } from '../../platform/local/supervisor/record.ts';
import { suspend, suspendSupervisor } from '../faults/processes.ts';
import { inSteps, type Steps } from '../faults/steps.ts';
import { afterComparison } from '../faults/switchover.ts';
import type { Victim } from '../faults/victims.ts';
import type { DiskFaults } from '../harness/disk-faults.ts';
import type { Fault, Stage } from '../scenario.ts';
import { primaryOf } from '../stack/members.ts';
import { workingGateways } from './available-gateways.ts';
import {
  describePart,
  MEMBERS,
  proxyOf,
  type GeneratedFault,
  type Part,
  type Role,
} from './fault-parts.ts';
import type { Network } from './network.ts';
import type { SiteLink } from './sites/link.ts';

/** How long a fault continues after writes have resumed, so that both sides of a cut are used. */
const OVERLAP_MS = 2000;

export interface Injectors {
  /** Null if the machine lacks a prerequisite. No part may need it then. */
  readonly network: Network | null;
  readonly diskFaults: DiskFaults | null;
  /** The parts that involve two sites need it. */
  readonly sites?: { readonly link: SiteLink; beginSwitch(): Promise<void> };
  /** Called when a disk fault ends without having affected an operation. */
  readonly onUnusedRule: () => void;
  /** Waits until these gateways acknowledge new writes, or until that is overdue. */
  readonly untilWriting: (gateways: readonly string[]) => Promise<void>;
}

interface Injection {
  readonly stage: Stage;
  readonly steps: Steps;
  readonly injectors: Injectors;
  /** Collects the actions that end the fault. */
  readonly undo: DisposableStack;
}

/** Injects the parts in order, and holds them until writes have resumed wherever they must. */
export const inject = ({ parts, staggerMs, forMs }: GeneratedFault, injectors: Injectors): Fault =>
  inSteps(async (stage, steps) => {
    const pause = (ms: number): Promise<void> => sleep(ms, undefined, { signal: stage.signal });
    const nameOf = await assignRoles(stage);
    const commands: Promise<void>[] = [];
    using undo = new DisposableStack();
    for (const [index, part] of parts.entries()) {
      if (index > 0) await pause(staggerMs);
      steps.did(`Started: ${describePart(part, nameOf)}.`);
      const names = 'victims' in part ? part.victims.map(nameOf) : [];
      const command = begin(part, names, { stage, steps, injectors, undo })?.then(
        () => steps.saw(`The command for the ${part.kind} succeeded.`),
        (error: unknown) =>
          steps.saw(`The command for the ${part.kind} failed: ${reasonOf(error)}`),
      );
      if (command !== undefined) commands.push(command);
    }
    await pause(forMs);
    await injectors.untilWriting(workingGateways(parts));
    await pause(OVERLAP_MS);
    // A disk fault may stop the writers only now.
    await injectors.untilWriting(workingGateways(parts));
    steps.did('The fault was removed.');
    undo.dispose();
    await Promise.all(commands);
  });

async function assignRoles({ stack, signal }: Stage): Promise<(role: Role) => string> {
  const isStandby = (await stack.operator())?.site?.role === 'standby';
  // A standby's gateways serve the other site and the reader from its first member.
  const primary = isStandby ? (stack.memberNames[0] ?? '') : await primaryOf(stack, signal);
  const members = [primary, ...stack.memberNames.filter((name) => name !== primary)];
  const names = new Map<Role, string>();
  for (const [index, role] of MEMBERS.entries()) {
    const name = members[index] ?? role;
    names.set(role, name).set(proxyOf(role), syncProxyName(name));
  }
  return (role) => names.get(role) ?? role;
}

/** Lists the processes without asking the supervisor, which may be paused. */
function recordOf({ stack }: Stage): SupervisorRecord {
  const record = runningRecord(pathsIn(stack.dataDir).record);
  if (record === undefined) throw new Error('The supervisor has exited.');
  return record;
}

/** An earlier part may have killed some of the processes. */
const runningOf = (stage: Stage, names: readonly string[]): readonly Victim[] =>
  recordOf(stage).processes.filter((one) => names.includes(one.name) && isAlive(one));

/** @returns for an administrator's command, its result. The other parts may make it fail. */
function begin(
  part: Part,
  names: readonly string[],
  { stage, steps, injectors, undo }: Injection,
): Promise<void> | undefined {
  const { network, diskFaults, sites } = injectors;
  switch (part.kind) {
    case 'kill':
      for (const { pid } of runningOf(stage, names)) signalGroup(pid, 'SIGKILL');
      return undefined;
    case 'pause':
      // The supervisor would replace these processes, which then could not resume with stale state.
      if (names.some((name) => /^(gateway|operator)/.test(name))) {
        undo.use(suspendSupervisor(recordOf(stage).supervisor.pid));
        steps.saw('The supervisor was paused too.');
      }
      for (const victim of runningOf(stage, names)) undo.use(suspend(victim));
      return undefined;
    case 'cut':
      if (network === null) throw new Error('This machine cannot inject a cut.');
      undo.use(network.cut(names, part.direction));
      return undefined;
    case 'disk hang':
    case 'slow disk':
    case 'disk error': {
      if (diskFaults === null) throw new Error('This machine cannot inject a disk fault.');
      const rules = names.map((member) => undo.use(diskFaults.add({ ...part.rule, member })));
      undo.defer(() => {
        const count = rules.reduce((sum, rule) => sum + rule.matches(), 0);
        steps.saw(`File operations affected on ${names.join(' and ')}: ${count}.`);
        if (count === 0) injectors.onUnusedRule();
      });
      return undefined;
    }
    case 'switchover':
      return afterComparison(stage, () => stage.stack.order(OPERATOR_API.switchover));
    case 're-seed':
      return stage.stack.order(OPERATOR_API.discardData, { member: names[0], confirm: 'yes' });
    case 'site switch':
      return sites?.beginSwitch();
    case 'link cut':
      undo.use(sites?.link.cut(part.direction));
      return undefined;
    case 'link reset':
      sites?.link.reset();
      return undefined;
    default:
      return part satisfies never;
  }
}
