import { FENCED_HOST } from '../common/names.ts';
import type { Part } from '../dashboard/protocol.ts';
import type { Context } from '../operator/act/context.ts';
import type { MemberObservation } from '../operator/decide/observation.ts';
import { servingPrimary } from '../operator/decide/roles.ts';
import type { Diagnosis } from '../operator/diagnose/diagnosis.ts';
import { PrimaryHistory } from '../operator/diagnose/lag.ts';
import { statusOf } from '../operator/status.ts';
import type { OperatorView } from '../operator/view.ts';
import { HOST } from '../proof/simulation/environment/network.ts';
import type { Process } from '../proof/simulation/environment/timeline.ts';
import type { ModelMember } from '../proof/simulation/model.ts';
import type { Simulation } from '../proof/simulation/run.ts';
import { OPERATORS } from './actions.ts';

/**
 * Returns each component's true state in the model, which can differ from the operator's view.
 * @param view the operator's status, which provides the replication lag
 */
export function partsOf(
  { world: { members, network, timeline }, operators, clients }: Simulation,
  view?: OperatorView,
): readonly Part[] {
  const partOf = (name: string, host: number, process: Process | undefined): Part => {
    if (process === undefined) return { name, role: null, state: 'stopped', level: 'critical' };
    const isAlone = members.every(({ index }) => index === host || network.isCut(host, index));
    const fault = isAlone ? 'isolated' : process.pausedAt === undefined ? undefined : 'frozen';
    return { name, role: null, state: 'running', level: fault ? 'critical' : 'healthy', fault };
  };
  const [primary] = members
    .filter(({ mysqld }) => mysqld?.isOpen === true)
    .toSorted((a, b) => (b.disk.row?.epoch ?? 0) - (a.disk.row?.epoch ?? 0));
  const ofMember = (member: ModelMember): Part => {
    const { name, mysqld, index, downUntil } = member;
    const part = partOf(name, index, mysqld?.process);
    if (mysqld === undefined)
      return downUntil > timeline.now ? part : { ...part, state: 'starting', level: 'degraded' };
    const role = member === primary ? 'primary' : roleOf(member);
    const lagSeconds = view?.members.find((one) => one.name === name)?.lagSeconds ?? 0;
    const isInPlace = part.fault !== undefined || role === 'primary' || role === 'replica';
    return {
      ...part,
      role,
      ...(role === 'replica' && { lagSeconds }),
      ...(!isInPlace && { level: 'degraded' }),
    };
  };
  return [
    ...members.map(ofMember),
    ...operators.map((one, index) => partOf(OPERATORS[index] ?? '', one.host, one.process)),
    partOf('clients', HOST.clients, clients.process),
  ];
}

/** The role of a running member that is not the latest primary. */
function roleOf({ mysqld, disk }: ModelMember): string {
  if (mysqld?.isOpen === true) return 'second primary';
  if (disk.source?.host === FENCED_HOST) return 'fenced';
  return mysqld?.offline === false && mysqld.replication.receiver !== 'off' ? 'replica' : 'closed';
}

/** Returns the active operator's status, or undefined while no operator responds. */
export function viewOf({ operators }: Simulation): OperatorView | undefined {
  const awake = operators.filter(({ process }) => process?.pausedAt === undefined);
  const acting = awake.find(({ context }) => context?.locks.leads === true);
  const { name, context, loop } = acting ?? awake.find((one) => one.context !== undefined) ?? {};
  if (name === undefined || context === undefined || loop === undefined) return undefined;
  const status = statusOf(name, context, loop, (members) => lagOnly(context, members));
  return status as unknown as OperatorView;
}

const histories = new WeakMap<Context, PrimaryHistory>();

/** Computes only the replication lag. Simulated members have no sessions or locks to diagnose. */
function lagOnly(context: Context, members: readonly MemberObservation[]): Diagnosis {
  const history = histories.get(context) ?? new PrimaryHistory();
  histories.set(context, history);
  const primary = servingPrimary(members);
  const at = context.clock.now();
  if (primary) history.record(primary.name, { executed: primary.status.executed, at });
  return new Map(
    members.map(({ name, status }) => [
      name,
      {
        lagSeconds:
          status === undefined ? 0 : history.lagMs({ executed: status.executed, at }) / 1000,
        applying: null,
        blockers: [],
        relayLogSync: null,
      },
    ]),
  );
}
