import { AbandonedError, forTask, RefusedError, type Context } from './act/context.ts';
import { failover } from './act/failover.ts';
import { firstStart } from './act/first-start.ts';
import { Repairs } from './act/repairs.ts';
import { Rewinds } from './act/rewind.ts';
import { RequestError } from './api-error.ts';
import { decide } from './decide/decide.ts';
import type { Decision, Failover } from './decide/decision.ts';
import { failoverWithLoss, planLoss, type LossPlan } from './decide/loss.ts';
import { type ClusterObservation, responding } from './decide/observation.ts';
import { lastPrimary, servingPrimary } from './decide/roles.ts';

/** How long the replicas may take to answer once more, when the primary is silent, ms. */
const SECOND_LOOK_MS = 50;
/**
 * Pause after a change of the primary that failed, ms. It doubles with each further one, up to the
 * longest.
 */
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 5000;

/** A decision, and when it was made. */
export type Decided = Decision & { readonly at: string };

/**
 * The control loop: observe, decide, act. `observe/cluster.ts` nudges it as soon as a member has
 * changed, and at least four times a second.
 */
export class ControlLoop {
  readonly repairs: Repairs;
  readonly #context: Context;
  readonly #rewinds: Rewinds;
  #decided: Decided | undefined;
  #stopped = false;
  #running = false;
  #again = false;
  #switchover: { readonly to: string | undefined } | undefined;
  /** Changes of the primary that run: two while a person's replaces the loop's own. */
  #changes = 0;
  /** Ends the last change of the primary. */
  #lastChange = new AbortController();
  #failures = 0;
  #notBefore = 0;
  /** Why the last change of the primary was refused; undefined when it was not. */
  #refused: string | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.#rewinds = new Rewinds(context);
    this.repairs = new Repairs(context, () => this.nudge());
  }

  /** Something may have changed: runs the loop once more. Never rejects. */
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

  /** One round of the loop. */
  async #round(): Promise<void> {
    const { clock, locks, platform } = this.#context;
    // An operator that leads decides at once. Another one must get the locks first.
    const maintenance = locks.needCare ? locks.maintain() : undefined;
    if (!locks.leads) await maintenance;
    const observation = await this.#lookTwice(this.observe());
    const decision = decide(observation);
    this.#record(decision);
    if (platform.paused()) this.repairs.abort('an administrator paused the operator');
    const mayAct =
      locks.leads && !platform.paused() && this.#changes === 0 && clock.now() >= this.#notBefore;
    if (mayAct) await this.#act(decision, observation);
  }

  /** All that is known now. */
  observe(): ClusterObservation {
    return this.#context.watch.observe({ work: this.repairs.work, switchover: this.#switchover });
  }

  /**
   * When the primary is silent, asks its replicas once more: their last answers may be from before
   * the silence.
   */
  async #lookTwice(observation: ClusterObservation): Promise<ClusterObservation> {
    const primary = lastPrimary(observation.members);
    if (primary?.contact.kind !== 'silent') return observation;
    // A crash looks like silence until the port refuses, and must not wait for these polls.
    const isLeaving = observation.leaving.includes(primary.name);
    if (!isLeaving && decide(observation).situation === 'suspected') return observation;
    const others = observation.members
      .map(({ name }) => name)
      .filter((name) => name !== primary.name);
    await Promise.race([
      this.#context.watch.refresh(others),
      this.#context.clock.sleep(SECOND_LOOK_MS),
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
    const lastResponse =
      watch.watchers.find(({ member }) => member.name === from)?.times.respondedAt ?? clock.now();
    journal.note('PRIMARY_CHANGE_STARTED', `A new primary is needed: ${reason}`);
    try {
      let winner = '';
      await this.#change('the primary is changing', async (context) => {
        winner = await failover(context, plan);
        tally.writeGap(clock.now() - lastResponse);
        // A late poll may have begun before the promotion, which would then look interrupted.
        if (!responding(watch.known()).some(({ name }) => name === winner))
          await watch.refresh([winner]);
      });
      this.#fulfilled(from, winner);
      if (situation === 'silent' || situation === 'stalled') watch.recordTimeout();
      if (situation === 'switchover') tally.switchover();
      else tally.failover(situation);
    } finally {
      // Somebody may have asked for another one meanwhile.
      if (situation === 'switchover' && this.#switchover === request) this.#switchover = undefined;
    }
  }

  /** Forgets the request for a switchover if the new primary satisfies it, for whatever reason. */
  #fulfilled(from: string | undefined, winner: string): void {
    const { to = winner } = this.#switchover ?? {};
    if (from !== winner && to === winner) this.#switchover = undefined;
  }

  /**
   * Changes the primary. Ends repairs and an earlier change first. Until it is done, the loop
   * decides nothing else: half a change looks like other situations.
   */
  async #change(reason: string, change: (context: Context) => Promise<unknown>): Promise<void> {
    this.repairs.abort(reason);
    this.#lastChange.abort(new AbandonedError(reason));
    this.#lastChange = new AbortController();
    this.#changes += 1;
    try {
      await change(forTask(this.#context, this.#lastChange.signal));
      this.#failures = 0;
      this.#notBefore = 0;
      this.#refused = undefined;
      // To wait for one that is frozen would hold up the next change.
      const there = responding(this.#context.watch.known()).map(({ name }) => name);
      await this.#context.watch.refresh(there);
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

  /** Keeps the decision for the status, if it is a new one. A new refusal is an event. */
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
   * Asks for a switchover to a member, or to any.
   * @returns takes the request back, unless somebody has made another one since
   */
  requestSwitchover(to: string | undefined): () => void {
    const request = { to };
    this.#switchover = request;
    this.nudge();
    return () => {
      if (this.#switchover === request) this.#switchover = undefined;
    };
  }

  /** Whether a switchover was asked for and is not done yet. */
  get isSwitchoverPending(): boolean {
    return this.#switchover !== undefined;
  }

  /**
   * What a failover with loss would do.
   * @param id of the plan that a person has read
   * @throws Error when the plan is another one now, nothing is refused, or no member has data
   */
  planLoss(id?: string): LossPlan {
    const { members } = this.observe();
    // A primary of an older epoch may work, and yet lack what was acknowledged since.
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
   * Carries out a plan that a person has read.
   * @throws Error as {@link planLoss}, or when a step fails
   */
  async acceptLoss(id: string): Promise<LossPlan> {
    const { locks, journal } = this.#context;
    this.planLoss(id);
    if (!locks.leads) await locks.force();
    // Meanwhile a member may have come back that has what would be lost.
    const plan = this.planLoss(id);
    journal.warn(
      'DATA_LOSS_ACCEPTED',
      `An administrator forced a failover and accepted data loss: ${plan.text}`,
    );
    const forced = failoverWithLoss(plan, this.observe().members);
    await this.#change('an administrator forced a failover', (context) =>
      failover(context, forced),
    );
    return plan;
  }

  /**
   * Whether a change of the primary is running or needed: this operator should finish it before it
   * stops.
   */
  get isChangePending(): boolean {
    if (this.#changes > 0) return true;
    if (!this.#context.locks.leads || this.#context.platform.paused()) return false;
    const { kind, situation } = decide(this.observe());
    return kind === 'failover' || situation === 'switchover' || situation === 'leaving';
  }

  /** Ends the loop and its repairs, and gives the locks back. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.repairs.abort('the operator is shutting down');
    this.#lastChange.abort(new AbandonedError('the operator is shutting down'));
    this.#context.locks.close();
    await this.repairs.settled();
  }
}
