import { contains } from '../../common/gtid/set.ts';
import { SITE_USER, sitePassword } from '../../common/mysql/sites.ts';
import { controlOf, type Context } from '../act/context.ts';
import { demote } from '../act/demote.ts';
import { finishReseed, type MemberTask } from '../act/repair/reseed.ts';
import type { StandbyStep } from '../decide/decision.ts';
import { nextEpoch } from '../decide/epoch.ts';
import { everything, responding, type MemberStatus } from '../decide/observation.ts';
import { follows, needsDemotion } from '../decide/roles.ts';
import { killBusyApplier } from '../mysql/applier.ts';
import { clone, type Donor } from '../mysql/clone.ts';
import type { MemberControl } from '../mysql/control.ts';
import { isDispensable } from './decide-standby.ts';
import { activePeerOf } from './observation.ts';

/** How long a restarted applier is watched for another failure, ms. */
const RETRY_MS = 10_000;
const POLL_MS = 100;

/** Runs one step on a member of a standby site. Every step is safe to repeat. */
export async function runStep(
  context: Context,
  step: StandbyStep,
  task: MemberTask,
): Promise<void> {
  const { member, reason } = step;
  const control = controlOf(context, member);
  const decidedOn = context.watch.known().find(({ name }) => name === member)?.status;
  await context.followings.get(member);
  await context.locks.of(member).take();
  await stopChaining(context, control);
  if (step.action === 'apply') return control.startApplier(await control.status());
  const before = await control.status();
  // A promotion that the decision has missed may be in the relay log, which these steps delete.
  const isStale =
    before.promise?.epoch !== decidedOn?.promise?.epoch ||
    !contains(everything({ status: decidedOn }), everything({ status: before }));
  if (isStale && !before.receiver.isToPeer) return;
  if (step.action === 'point') {
    await control.run('SET GLOBAL offline_mode = ON');
    return changeSource(context, control);
  }
  if (needsDemotion(before)) {
    if ((await demote(context, member)) === 'restarted') return;
    // A demotion completes hung commits, of which the decision did not know.
    if (!contains(before.executed, (await control.status()).executed)) return;
  }
  switch (step.action) {
    case 'follow':
      return followPeer(context, step, task);
    case 'close':
      await control.run('SET GLOBAL offline_mode = ON');
      await control.stopReceiver();
      return context.journal.warn('SITE_DIVERGED', `${member} refuses clients, because ${reason}`);
    case 'give up':
      return giveUp(context, member, reason);
    case 'seed':
      return seed(context, step.donor, task);
  }
}

/**
 * After a switch, a member can get the other site's writes through the member that it last followed.
 * Its relay log would then never be applied and unchanged, which the next steps need.
 */
async function stopChaining({ peer }: Context, control: MemberControl): Promise<void> {
  const site = peer.observation;
  const epoch = site && activePeerOf(site)?.epoch;
  if (epoch === undefined) return;
  const { receiver, promise } = await control.status();
  const isChained = !receiver.isToPeer && receiver.state !== 'off';
  if (isChained && (promise?.epoch ?? 0) < epoch) await control.stopReceiver();
}

export async function giveUp(context: Context, member: string, reason: string): Promise<void> {
  await controlOf(context, member).giveUp();
  context.journal.warn('RESEED_REQUIRED', `${member} needs a re-seed: ${reason}`);
}

/** The other site's gateway, with the means to log in. */
function gatewayOf({ platform }: Context, control: MemberControl): Required<Donor> {
  const peer = platform.sites?.read()?.peer;
  if (platform.sites === undefined || peer === undefined) throw new Error('there is no other site');
  const login = { user: SITE_USER, password: sitePassword(control.replicationPassword) };
  return { host: peer.host, port: peer.port, login, caFile: platform.sites.caFile };
}

/**
 * Deletes the relay log, and leaves both replication threads stopped. MySQL verifies the gateway's
 * certificate against the CA, but not its name, which lacks the address of a load balancer.
 */
async function changeSource(
  context: Context,
  control: MemberControl,
  hasFailed = false,
): Promise<void> {
  const { host, port, login, caFile } = gatewayOf(context, control);
  await killBusyApplier(control, context.clock);
  await control.stopReplica();
  // The applier's metadata can name a missing relay log, as after a clone. Only this statement clears it.
  if (hasFailed) await control.replicate('RESET REPLICA');
  await control.replicate(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?,
    SOURCE_PASSWORD = ?, SOURCE_SSL = 1, SOURCE_SSL_CA = ?, SOURCE_SSL_VERIFY_SERVER_CERT = 0,
    SOURCE_AUTO_POSITION = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 4294967295,
    SOURCE_HEARTBEAT_PERIOD = 0.5`,
    '',
    [host, port, login.user, login.password, caFile],
  );
  context.journal.note(
    'REPLICATION_STARTED',
    `${control.name} follows the site at ${host}:${port}`,
  );
}

async function followPeer(
  context: Context,
  { member, receives, counts }: StandbyStep & { readonly action: 'follow' },
  task: MemberTask,
): Promise<void> {
  const control = controlOf(context, member);
  const before = await control.status();
  // A power loss can damage the relay log, so a failed applier first gets a new one.
  const hasFailed = before.applier.error !== '';
  const isRenewed = receives && (hasFailed || !follows(before, gatewayOf(context, control)));
  if (!before.receiver.isToPeer || isRenewed) await changeSource(context, control, hasFailed);
  // A standby acknowledges no commit, so its relay log needs no syncs.
  await control.run('SET GLOBAL sync_relay_log = 0');
  if (before.offline && !before.isStopping) await control.openAsReplica();
  await control.startApplier(await control.status());
  if (receives) await control.startReceiver();
  if (!context.platform.initialized()) await context.platform.markInitialized();
  if (counts && (before.promise?.own !== true || before.isMarkedErrant))
    await control.promise(nextEpoch(context.watch.known()) - 1, before.serverUuid);
  if (hasFailed) await replaceIfFailsAgain(context, before, task);
}

async function replaceIfFailsAgain(
  context: Context,
  before: MemberStatus,
  { member, signal }: MemberTask,
): Promise<void> {
  const { clock, watch, peer } = context;
  for (const until = clock.now() + RETRY_MS; clock.now() < until;) {
    await clock.sleep(POLL_MS, signal);
    const { applier, executed } = await controlOf(context, member).status();
    if (!contains(before.executed, executed)) return;
    if (applier.error === '') continue;
    const reason = `its applier keeps failing: ${applier.error.slice(0, 200)}`;
    return context.wiping(async () => {
      await watch.refresh();
      const [members, site] = [watch.known(), peer.observation];
      const own = responding(members).find(({ name }) => name === member);
      if (!own || !site || !isDispensable(own, { members, site })) throw new Error(reason);
      await giveUp(context, member, reason);
    });
  }
}

/** @param donor a member of this site; by default, the other site */
async function seed(context: Context, donor: string | undefined, task: MemberTask): Promise<void> {
  const { clock, journal } = context;
  const { member } = task;
  const control = controlOf(context, member);
  const { wroteSinceStart, executed, serverUuid, isGivenUp, row } = await control.status();
  if (!isGivenUp && row !== undefined) return;
  await killBusyApplier(control, clock);
  if (wroteSinceStart && executed.size > 0) {
    const text = `${member} is restarted before its re-seed, to preserve its last binary log`;
    journal.note('RESEED_RESTART', text);
    return control.restart();
  }
  const name = donor ?? 'the other site';
  const began = clock.now();
  await control.giveUp();
  journal.note('RESEED_STARTED', `Re-seeding ${member} with a clone of ${name}`);
  const report = (text: string): void => task.report(`cloning from ${name}: ${text}`);
  const from =
    donor === undefined ? gatewayOf(context, control) : controlOf(context, donor).address;
  await clone(control, from, { clock, report });
  await finishReseed(context, task, { donor: name, durationMs: clock.now() - began, serverUuid });
}
