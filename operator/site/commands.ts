import { RequestError } from '../../common/errors/api-error.ts';
import { contains, count, subtract, union } from '../../common/gtid/set.ts';
import { endpointsText, isSameEndpoint, type Endpoint } from '../../common/mysql/members.ts';
import { seriesOf } from '../../common/mysql/series.ts';
import { FIRST_SITE, SITE_USER, type Peer, standbyId } from '../../common/mysql/sites.ts';
import type { JsonResponse } from '../../common/system/status-server.ts';
import { AbandonedError, controlOf, forTask, type Context } from '../act/context.ts';
import { checkNotHeld } from '../data-commands.ts';
import { highestRow } from '../decide/epoch.ts';
import { planFailover } from '../decide/failover/plan-failover.ts';
import { responding, type ReachableMember, everything } from '../decide/observation.ts';
import { servingPrimary } from '../decide/roles.ts';
import { counted } from '../diagnose/text.ts';
import type { ControlLoop } from '../loop.ts';
import { checkActive, checkWriters } from '../switchover.ts';
import { giveUp } from './act.ts';
import { divergenceOf, PROMOTE } from './decide-standby.ts';
import { isStandby } from './decide.ts';
import { activePeerOf, peerStatusOf, type SiteObservation } from './observation.ts';
import { createSiteAccount, readSource, dropSiteAccount, readLastCommit } from './statements.ts';

/* The commands `holdfast site …`. */

const SWITCH_MS = 30_000;
/** A switch waits this long for a lagging standby, and then refuses. */
const CATCH_UP_MS = 5000;
/** How long a forced promotion watches connected members for new transactions. */
const RECEIVING_MS = 500;
const POLL_MS = 10;

const refusal = (text: string): RequestError => new RequestError('SITE_REFUSED', text);

function pairOf(context: Context): SiteObservation & { readonly peer: Peer } {
  checkActive(context);
  const site = context.peer.observation;
  if (site?.peer === undefined)
    throw refusal('There is no other site. Create one with npx holdfast site invite.');
  return { ...site, peer: site.peer };
}

function primaryOf(loop: ControlLoop): ReachableMember {
  const observation = loop.observe();
  const primary = servingPrimary(observation.members);
  if (primary !== undefined) return primary;
  if (isStandby(observation))
    throw refusal('This site is a standby. Run the command on the site that accepts writes.');
  throw new RequestError('NO_PRIMARY', `There is no primary: ${loop.decided?.reason ?? ''}.`);
}

function checkNotDiverged({ decided }: ControlLoop): void {
  if (decided?.situation === 'diverged')
    throw refusal('This site has diverged from the writable one. Run npx holdfast site rejoin.');
}

function checkDurability(loop: ControlLoop): void {
  if (loop.observe().members.some(({ status }) => status?.durability === 'received'))
    throw refusal('A standby site needs mysql.durability: synced. Change that setting first.');
}

/** Makes the installation at `address` this site's standby. @returns the IDs of both sites */
export async function invite(
  context: Context,
  loop: ControlLoop,
  address: Endpoint,
): Promise<JsonResponse> {
  checkActive(context);
  const { sites } = context.platform;
  if (sites === undefined) throw refusal('This platform does not support a standby site.');
  const primary = primaryOf(loop);
  checkDurability(loop);
  const { id = FIRST_SITE, peer: known } = sites.read() ?? {};
  if (known !== undefined && !isSameEndpoint(known, address))
    throw refusal(
      `There is already a standby at ${endpointsText([known])}. Run npx holdfast site remove first.`,
    );
  const peer = known ?? { ...address, id: standbyId(id) };
  await createSiteAccount(controlOf(context, primary.name));
  await sites.record({ id, peer });
  if (known === undefined) context.peer.forget();
  return { text: `The account ${SITE_USER} is ready.`, id, standbyId: peer.id };
}

/** Changes the other site's address. The members of a standby then reconnect. */
export async function move(context: Context, address: Endpoint): Promise<JsonResponse> {
  const { id, peer } = pairOf(context);
  const { sites } = context.platform;
  const moved = { ...peer, ...address };
  await (sites && context.peer.probe(moved, sites))?.catch(({ message }: Error) => {
    throw refusal(`The other site is not at that address: ${message}. Nothing was changed.`);
  });
  await sites?.record({ id, peer: moved });
  context.peer.forget();
  return { text: `This site now reaches the other at ${endpointsText([address])}.` };
}

/** Forgets the standby, which then receives nothing more. */
export async function remove(context: Context, loop: ControlLoop): Promise<JsonResponse> {
  const { id, peer } = pairOf(context);
  await dropSiteAccount(controlOf(context, primaryOf(loop).name));
  await context.platform.sites?.record({ id });
  context.peer.forget();
  return { text: `The standby at ${endpointsText([peer])} is removed. Stop and reset it.` };
}

/** Why the standby could not take over at once; undefined if it could. */
async function whyNotHandOver(
  context: Context,
  primary: ReachableMember,
): Promise<string | undefined> {
  const site = pairOf(context);
  const peer = peerStatusOf(site);
  if (site.contact.kind === 'unreachable') return `it is unreachable (${site.contact.problem})`;
  if (peer === undefined) return 'it has not been polled yet';
  if (peer.isActive) return 'it accepts writes itself';
  if (!peer.hasOperator) return 'its operator is not running';
  const control = controlOf(context, primary.name);
  const { executed, row, version, mark } = await control.status();
  if (seriesOf(peer.version) !== seriesOf(version)) return `it runs MySQL ${peer.version}`;
  if (!contains(executed, peer.executed) || peer.generation !== mark.generation)
    return 'its data differs: see its status';
  const { streams, variables } = await readSource(control);
  const differing = Object.keys(variables).filter(
    (name) => variables[name] !== peer.variables[name],
  );
  if (differing.length > 0)
    return `it has another ${differing.join(', ')}, so statements could have other results there`;
  if (streams < context.quorum) return `only ${streams} of its members replicate`;
  if (streams > context.controls.size) return 'more than one site replicates with its account';
  if (peer.epoch === row?.epoch && (context.peer.lagSeconds(peer.executed) ?? 1) < 1)
    return undefined;
  return `it lacks ${counted(count(subtract(executed, peer.executed)), 'transaction')}`;
}

async function handOver(context: Context, loop: ControlLoop, deadline: number): Promise<void> {
  const { clock } = context;
  const { peer } = pairOf(context);
  checkDurability(loop);
  for (const until = clock.now() + CATCH_UP_MS; ; await clock.sleep(10 * POLL_MS)) {
    checkNotHeld(loop, undefined);
    const obstacle = await whyNotHandOver(context, primaryOf(loop));
    if (obstacle === undefined) break;
    if (clock.now() > until)
      throw refusal(`The standby cannot take over, because ${obstacle}. Nothing was changed.`);
  }
  const withdraw = loop.requestSwitchover(undefined, false, peer.id);
  try {
    while (loop.isSwitchoverPending && clock.now() < deadline) {
      await clock.sleep(POLL_MS);
      checkWriters(loop);
      if (!loop.isChanging) checkNotHeld(loop, undefined);
    }
  } finally {
    withdraw();
  }
}

/** Hands the writes to the other site, and waits until it accepts them. Safe to repeat. */
export async function switchSites(context: Context, loop: ControlLoop): Promise<JsonResponse> {
  const { clock } = context;
  const address = endpointsText([pairOf(context).peer]);
  const beganAt = clock.now();
  const deadline = beganAt + SWITCH_MS;
  const since = new Date().toISOString();
  checkNotDiverged(loop);
  const wasStandby = isStandby(loop.observe());
  if (wasStandby && activePeerOf(pairOf(context)) !== undefined)
    return {
      text: `This site is already the standby of ${address}, so nothing was changed. To move the writes here, run the command there.`,
    };
  if (!wasStandby) await handOver(context, loop, deadline);
  for (; clock.now() < deadline; await clock.sleep(POLL_MS)) {
    const observation = loop.observe();
    const epoch = highestRow(observation.members)?.epoch ?? 0;
    if (isStandby(observation) && (activePeerOf(pairOf(context))?.epoch ?? -1) >= epoch)
      return { text: `The site at ${address} accepts writes, and this site is its standby.` };
    const { contact } = pairOf(context);
    if (wasStandby && contact.kind === 'unreachable' && clock.now() > beganAt + CATCH_UP_MS)
      throw refusal(
        `This site is a standby, and the other site is unreachable (${contact.problem}). If it is lost, run ${PROMOTE}.`,
      );
    if (
      !loop.isChangePending &&
      loop.decided?.situation === 'healthy' &&
      servingPrimary(observation.members)
    )
      break;
  }
  const state = isStandby(loop.observe())
    ? 'This site has given up the writes, but the other has not taken them yet'
    : 'The switch was interrupted, and this site keeps the writes';
  const obstacle = context.journal.events.findLast(
    ({ at, code }) => at >= since && ['LONG_WRITER', 'PRIMARY_CHANGE_FAILED'].includes(code),
  );
  throw refusal(`${state}: ${obstacle?.text ?? loop.decided?.reason}. Run the command again.`);
}

/** Whether transactions still arrive, which proves that the other site accepts writes. */
async function isReceiving({ watch, clock }: Context): Promise<boolean> {
  const before = responding(watch.known()).filter(({ status }) => status.receiver.state === 'on');
  if (before.length === 0) return false;
  await clock.sleep(RECEIVING_MS);
  await watch.refresh(before.map(({ name }) => name));
  const received = union(...before.map(everything));
  return responding(watch.known()).some((member) => !contains(received, everything(member)));
}

/** Describes a forced promotion, or runs it. */
export async function promoteSite(
  context: Context,
  loop: ControlLoop,
  isConfirmed: boolean,
): Promise<JsonResponse> {
  const site = pairOf(context);
  if (!isStandby(loop.observe()))
    throw refusal('This site is not a standby, so it needs no promotion. See npx holdfast status.');
  checkNotDiverged(loop);
  if (activePeerOf(site) !== undefined || (await isReceiving(context)))
    throw refusal(
      'The other site accepts writes. Run npx holdfast site switch there, which loses nothing.',
    );
  const reason = 'an administrator promoted this site by force';
  const plan = planFailover(loop.observe(), 'no-primary', { reason });
  if (plan.kind !== 'failover')
    throw refusal(`This site cannot be promoted yet: ${plan.reason.replace(`${reason}; `, '')}.`);
  if (!isConfirmed) {
    const times = await Promise.all(
      plan.fence.map((name) => readLastCommit(controlOf(context, name))),
    );
    const last = times
      .filter((time) => time !== undefined)
      .toSorted()
      .at(-1);
    return {
      text:
        `The last transaction that this site has received was committed at ${last ?? 'an unknown time'}. ` +
        'Later ones will be missing. The other site cannot be fenced from here: if it still runs, ' +
        'it accepts writes until it reaches this site again. Stop it, or disconnect its clients.',
    };
  }
  context.journal.warn('DATA_LOSS_ACCEPTED', `An administrator ran ${PROMOTE}`);
  const winner = await loop.takeOver({ ...plan, site: site.id }).catch((cause: unknown) => {
    const why = cause instanceof AbandonedError ? 'was canceled' : 'failed';
    throw refusal(`The promotion ${why}: ${(cause as Error).message}. Run the command again.`);
  });
  return { text: `This site accepts writes, and its primary is ${winner}.` };
}

/** Describes or begins the re-seed of the members that have diverged from the writable site. */
export async function rejoinSite(
  context: Context,
  loop: ControlLoop,
  isConfirmed: boolean,
): Promise<JsonResponse> {
  const site = pairOf(context);
  const observation = loop.observe();
  if (!isStandby(observation) || activePeerOf(site) === undefined)
    throw refusal(
      'Only a standby can rejoin, and only while it reaches a writable site. See npx holdfast status.',
    );
  const diverged = responding(observation.members)
    .filter((member) => divergenceOf(member, site).size > 0)
    .map(({ name }) => name);
  if (diverged.length === 0) throw refusal('No member has transactions that the other site lacks.');
  const kept = 'Their binary logs stay in their binlogs-kept directories for a week.';
  if (!isConfirmed)
    return {
      text: `The data of ${diverged.join(', ')} will be replaced by the other site's. ${kept}`,
    };
  const task = forTask(context, new AbortController().signal);
  for (const name of diverged)
    await giveUp(task, name, 'an administrator ran holdfast site rejoin');
  loop.repairs.retryNow();
  return { text: 'The members are being re-seeded. npx holdfast status shows the progress.' };
}
