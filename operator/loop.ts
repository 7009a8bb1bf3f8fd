import { RequestError } from '../common/errors/api-error.ts';
import { AbandonedError, forTask, RefusedError, type Context, handOverOf } from './act/context.ts';
import { failover } from './act/failover.ts';
import { firstStart } from './act/first-start.ts';
import { Repairs } from './act/repair/repairs.ts';
import { Rewinds } from './act/repair/rewind.ts';
import { decide } from './decide/decide.ts';
import type { Decision, Failover } from './decide/decision.ts';
import { failoverWithLoss, planLoss, type LossPlan } from './decide/failover/loss.ts';
import { type ClusterObservation, responding } from './decide/observation.ts';
import { lastPrimary, servingPrimary } from './decide/roles.ts';
import { Outage } from './history/outage.ts';
import { WriterWatch } from './observe/writers.ts';
import { decideAmongSites } from './site/decide.ts';
import { activePeerOf } from './site/observation.ts';

/** The timeout for polling the replicas again when the primary does not respond, in ms. */
const REPOLL_TIMEOUT_MS = 50;
/** Backoff after a failed primary change, ms. It doubles with each failure, up to the maximum. */
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 5000;

/** A decision, and when it was made. */
export type Decided = Decision & { readonly at: string };

/**
 * The control loop: observe, decide, act. `observe/cluster.ts` triggers an iteration as soon as a
 * member's state changes, and at least four times a second.
 */
export class ControlLoop {
  readonly repairs: Repairs;
  readonly outage = new Outage();
  readonly #context: Context;
  readonly #rewinds: Rewinds;
  readonly #writers: WriterWatch;
  #decided: Decided | undefined;
  #stopped = false;
  #running = false;
  #again = false;
  #switchover: ClusterObservation['switchover'];
  /**
   * The number of primary changes in flight: two while a forced failover replaces an automatic one.
   */
  #changes = 0;
  /** Cancels the most recent primary change. */
  #lastChange = new AbortController();
  #failures = 0;
  #notBefore = 0;
  /** Why the last change of the primary was refused; undefined when it was not. */
  #refused: string | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#rewinds = new Rewinds(context);
    this.#writers = new WriterWatch(context, () => this.nudge());
    this.repairs = new Repairs(context, () => this.nudge());
  }

  /**
   * Runs the control loop once more. Call this when the cluster may have changed. Never rejects.
   */
  nudge(): void {
    this.#again = true;
    if (!this.#running) void this.#run();
  }

  async #run(): Promise<void> {
    this.#running = true;
    while (this.#again && !this.#stopped) {
      this.#again = false;
      await this.#round().catch((error: unknown) => this.#failed(error));
    }
    this.#running = false;
  }

  /** Observes the cluster, decides, and acts if this operator may. */
  async #round(): Promise<void> {
    const { clock, locks, platform } = this.#context;
    // The active operator decides immediately. A standby first tries to take the locks that would
    // make it the active operator.
    const maintenance = locks.needCare ? locks.maintain() : undefined;
    if (!locks.leads) await maintenance;
    if (locks.leads && !platform.paused() && this.#changes === 0) this.repairs.adoptClones();
    const observation = await this.#repollReplicas(this.observe());
    const decision = decideAmongSites(observation, decide);
    this.#record(decision);
    if (decision.kind === 'standby' && observation.site && activePeerOf(observation.site))
      this.#context.watch.forgetEpoch();
    if (this.#changes === 0)
      this.outage.observe(observation.members, decision.kind === 'failover', clock.now());
    if (platform.paused()) this.repairs.abort('an administrator paused the operator');
    const mayAct =
      locks.leads && !platform.paused() && this.#changes === 0 && clock.now() >= this.#notBefore;
    if (!mayAct) return;
    if (decision.kind !== 'failover') this.#writers.poll(observation);
    await this.#act(decision, observation);
  }

  /** Returns the current observation of the cluster, without polling. */
  observe(): ClusterObservation {
    const own = { work: this.repairs.work, switchover: this.#switchover };
    const { watch, warmth, comparisons, peer } = this.#context;
    const site = peer.observation;
    const { unverified } = comparisons;
    return this.#writers.addTo({ ...watch.observe(own), cold: warmth.cold, unverified, site });
  }

  /**
   * Polls the replicas again if the primary does not respond. The replicas' last status may predate
   * the primary's failure, and so is too old for a failover decision.
   */
  async #repollReplicas(observation: ClusterObservation): Promise<ClusterObservation> {
    const primary = lastPrimary(observation.members);
    if (primary?.contact.kind !== 'silent') return observation;
    // Do not poll the replicas again while the primary's response timeout is still running
    // (`suspected`). If the primary has crashed, a refused connection is about to reveal the crash,
    // and waiting for the replicas would delay the failover.
    const isLeaving = observation.leaving.includes(primary.name);
    if (!isLeaving && decide(observation).situation === 'suspected') return observation;
    const others = observation.members
      .map(({ name }) => name)
      .filter((name) => name !== primary.name);
    await Promise.race([
      this.#context.watch.refresh(others),
      this.#context.clock.sleep(REPOLL_TIMEOUT_MS),
    ]);
    return this.observe();
  }

  async #act(decision: Decision, { members }: ClusterObservation): Promise<void> {
    if (decision.kind === 'nothing' || decision.kind === 'repair') this.#rewinds.poll(members);
    switch (decision.kind) {
      case 'nothing':
      case 'wait':
      case 'refuse':
        return;
      case 'repair': {
        const primary = lastPrimary(members)?.name;
        if (primary !== undefined) {
          for (const repair of decision.repairs) this.repairs.begin(repair, primary);
        }
        return;
      }
      case 'standby':
        for (const step of decision.steps) this.repairs.beginStep(step);
        return;
      case 'first-start':
        return this.#change('the cluster is being initialized', (context) =>
          firstStart(context, decision.primary),
        );
      case 'failover':
        return this.#failover(decision);
    }
  }

  async #failover(plan: Failover): Promise<void> {
    const { journal, tally, watch, clock } = this.#context;
    const { from, situation, reason } = plan;
    const request = this.#switchover;
    const lastResponse = this.#lastResponse(from);
    journal.note('PRIMARY_CHANGE_STARTED', `A new primary is needed: ${reason}`);
    try {
      let winner = '';
      // Writes still wait after a handover, and the old primary's demotion blocks polls for a second.
      const unpolled = handOverOf(this.#context, plan) === undefined ? undefined : from;
      const change = async (context: Context): Promise<void> => {
        winner = await this.#promote(context, plan);
        tally.writeGap(clock.now() - lastResponse);
        // Refresh the new primary's status. The latest result may come from a slow poll that began
        // before the promotion, and the control loop would then conclude that the promotion was
        // interrupted.
        if (!responding(watch.known()).some(({ name }) => name === winner))
          await watch.refresh([winner]);
      };
      await this.#change('the primary is changing', change, unpolled);
      this.#fulfilled(from, winner);
      if (situation === 'silent' || situation === 'stalled') watch.recordTimeout();
      if (situation === 'switchover') tally.switchover();
      else tally.failover(situation);
    } finally {
      // Clear only this request: another switchover may have been requested in the meantime.
      if (situation === 'switchover' && this.#switchover === request) this.#switchover = undefined;
    }
  }

  /** Runs a failover, and reports it to the history. @returns the name of the new primary */
  async #promote(context: Context, plan: Failover): Promise<string> {
    const { watch, clock } = context;
    if (handOverOf(context, plan) !== undefined) {
      this.outage.forget();
      return failover(context, plan);
    }
    this.outage.attempt(plan, watch.known(), this.#lastResponse(plan.from));
    const winner = await failover(context, plan);
    this.outage.end(winner, watch.lastEpoch, clock.now());
    return winner;
  }

  #lastResponse(name: string | undefined): number {
    const { watch, clock } = this.#context;
    const watcher = watch.watchers.find(({ member }) => member.name === name);
    return watcher?.times.respondedAt ?? clock.now();
  }

  /**
   * Clears a pending switchover request if the requested member has become the primary, even
   * through a failover. Any new primary satisfies a request that names no member.
   */
  #fulfilled(from: string | undefined, winner: string): void {
    const { to = winner } = this.#switchover ?? {};
    if (from !== winner && to === winner) this.#switchover = undefined;
  }

  /**
   * Runs a change of the primary, after canceling all repairs and any earlier change. The loop
   * takes no other action until the change finishes, because a half-finished change looks like a
   * new failure.
   */
  async #change(
    reason: string,
    change: (context: Context) => Promise<unknown>,
    unpolled?: string,
  ): Promise<void> {
    this.repairs.abort(reason);
    this.#lastChange.abort(new AbandonedError(reason));
    this.#lastChange = new AbortController();
    this.#changes += 1;
    try {
      await change(forTask(this.#context, this.#lastChange.signal));
      this.#failures = 0;
      this.#notBefore = 0;
      this.#refused = undefined;
      // Poll only the responding members. Waiting for a frozen member would delay the next failover
      // or switchover.
      const reachable = responding(this.#context.watch.known()).map(({ name }) => name);
      await this.#context.watch.refresh(reachable.filter((name) => name !== unpolled));
    } finally {
      this.#changes -= 1;
    }
  }

  #failed(error: unknown): void {
    if (error instanceof AbandonedError) return;
    const { clock, journal, tally } = this.#context;
    const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** this.#failures, LONGEST_PAUSE_MS);
    this.#failures += 1;
    this.#notBefore = clock.now() + pauseMs;
    const { message } = error as Error;
    const isRefused = error instanceof RefusedError;
    if (isRefused) {
      this.#refused = message;
      tally.refusal('failover');
    }
    journal.warn(
      'PRIMARY_CHANGE_FAILED',
      `Changing the primary failed: ${message}.${isRefused ? ` ${error.remedy}` : ''} ` +
        `Next attempt in ${pauseMs} ms`,
    );
  }

  /**
   * Stores a changed decision, for display in the operator's status. If the decision is a refusal
   * to act that has not been logged yet, also writes it to the event log.
   */
  #record(decision: Decision): void {
    const before = this.#decided;
    const isSame =
      before?.kind === decision.kind &&
      before.situation === decision.situation &&
      before.reason === decision.reason;
    if (isSame) return;
    this.#decided = { ...decision, at: new Date().toISOString() };
    if (decision.kind === 'nothing' || decision.kind === 'repair') this.#refused = undefined;
    if (decision.kind !== 'refuse') return;
    const isKnown =
      this.#refused !== undefined &&
      before?.kind === 'refuse' &&
      before.situation === decision.situation &&
      before.remedy === decision.remedy;
    this.#refused = decision.reason;
    if (isKnown) return;
    const { reason, remedy, situation } = decision;
    this.#context.journal.warn(
      'RECOVERY_REFUSED',
      `Automatic recovery is blocked: ${reason}. ${remedy}`,
    );
    this.#context.tally.refusal(situation);
  }

  /** The last decision; undefined before the first. */
  get decided(): Decided | undefined {
    return this.#decided;
  }

  /**
   * Requests a switchover to the named member, or to any member if `to` is undefined.
   * @param force interrupts long writers instead of waiting for them
   * @param site the other site's ID, if the writes are to move there
   * @returns a function that cancels the request, unless a newer one has replaced it
   */
  requestSwitchover(to: string | undefined, force = false, site?: string): () => void {
    const request = { to, force, site, awaited: this.#context.comparisons.unverified };
    this.#switchover = request;
    this.nudge();
    return () => {
      if (this.#switchover === request) this.#switchover = undefined;
    };
  }

  /** Whether a requested switchover has not finished yet. */
  get isSwitchoverPending(): boolean {
    return this.#switchover !== undefined;
  }

  /**
   * Plans a forced failover that may lose data.
   * @param id the ID of the plan that an administrator has reviewed
   * @throws Error if the plan has changed, if the operator has not refused an automatic failover,
   * or if no member has data
   */
  planLoss(id?: string): LossPlan {
    const { members } = this.observe();
    // Reject a forced failover while a primary is serving, except in the `emptied` situation. In
    // that situation, the serving member is a former primary, and lacks writes that a later primary
    // acknowledged.
    const isServed =
      servingPrimary(members) !== undefined && this.#decided?.situation !== 'emptied';
    if (this.#refused === undefined || isServed) {
      throw new RequestError(
        'FAILOVER_NOT_NEEDED',
        'A forced failover is not needed, because the operator has not refused a failover: ' +
          `${this.#decided?.reason ?? 'the operator has just started'}.`,
      );
    }
    const plan = planLoss(members);
    if (plan === undefined) {
      throw new RequestError(
        'NO_DATA',
        'Cannot force a failover: no reachable member has data. Start a member that has data.',
      );
    }
    if (id === undefined || id === plan.id) return plan;
    throw new RequestError(
      'PLAN_CHANGED',
      `The cluster has changed since the failover plan was made. The new plan: ${plan.text}`,
    );
  }

  /**
   * Runs the forced failover whose plan an administrator has reviewed.
   * @throws Error if {@link planLoss} rejects the plan, or if a step of the failover fails
   */
  async acceptLoss(id: string): Promise<LossPlan> {
    const { locks, journal } = this.#context;
    const { away } = this.planLoss(id);
    // The lock of a silent member counts until its session times out, which would end the failover.
    for (const lock of locks.all) if (away.includes(lock.member.name)) lock.release();
    if (!locks.leads) await locks.force();
    // Check the plan again: a member with the missing transactions may have just come back.
    const plan = this.planLoss(id);
    journal.warn(
      'DATA_LOSS_ACCEPTED',
      `An administrator forced a failover and accepted data loss: ${plan.text}`,
    );
    await this.takeOver(failoverWithLoss(plan, this.observe().members));
    return plan;
  }

  /** Runs a failover that an administrator has forced. @returns the name of the new primary */
  async takeOver(plan: Failover): Promise<string> {
    let winner = '';
    await this.#change('an administrator forced a failover', async (context) => {
      winner = await this.#promote(context, plan);
    });
    return winner;
  }

  /** Whether a change of the primary is running. */
  get isChanging(): boolean {
    return this.#changes > 0;
  }

  /**
   * Whether a change of the primary is running or needed. The operator should finish such a change
   * before shutting down.
   */
  get isChangePending(): boolean {
    if (this.isChanging) return true;
    if (!this.#context.locks.leads || this.#context.platform.paused()) return false;
    const observation = this.observe();
    // After a stall of the operator, the decision is only to wait for the primary's next response.
    const primary = lastPrimary(observation.members)?.name;
    if (primary !== undefined && observation.leaving.includes(primary)) return true;
    const { kind, situation } = decideAmongSites(observation, decide);
    return kind === 'failover' || situation === 'switchover' || situation === 'leaving';
  }

  /** Stops the loop and its repairs, and releases the locks. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.repairs.abort('the operator is shutting down');
    this.#lastChange.abort(new AbandonedError('the operator is shutting down'));
    this.#context.locks.close();
    await this.repairs.settled();
  }
}
