import type { Server } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { OPERATOR_API, operatorToken } from '../common/deployment/operator-api.ts';
import { expiryViews } from '../common/expiry/expiry.ts';
import type { HistoryEntry } from '../common/history/entry.ts';
import { encryptionBy } from '../common/mysql-client/connections/encryption.ts';
import { USERS } from '../common/names.ts';
import {
  commandRoutes,
  jsonRoute,
  metricsRoute,
  probeRoute,
  statusServer,
  type Route,
} from '../common/system/status-server.ts';
import type { Context } from './act/context.ts';
import { assemble } from './assemble.ts';
import { commandsOf } from './commands.ts';
import type { Comparing } from './compare/commands.ts';
import { Comparer } from './compare/comparer.ts';
import { Eligibility } from './compare/participants.ts';
import { comparisonView } from './compare/view.ts';
import { Diagnostics } from './diagnose/diagnostics.ts';
import { killCommand } from './diagnose/kill.ts';
import { locksCommand } from './diagnose/locks.ts';
import { Survey } from './diagnose/survey.ts';
import { Evictor } from './evict/evictor.ts';
import { ExpiryMonitor } from './expiry/monitor.ts';
import { accountPasswords, type Source } from './expiry/sources.ts';
import { OperatorHistory, type HistoryAccess } from './history/history.ts';
import type { OperatorEvent } from './journal.ts';
import type { ControlLoop } from './loop.ts';
import { LostGateways } from './lost-gateways.ts';
import { createMetrics, type Metrics, type Snapshot } from './metrics.ts';
import type { Access } from './mysql/poller.ts';
import { sessionsWith } from './mysql/session.ts';
import type { Clock, Platform } from './ports.ts';
import { type EventHold, keepEventsRunning } from './scheduler/scheduler.ts';
import { siteView } from './site/view.ts';
import { statusOf } from './status.ts';
import type { OperatorView } from './view.ts';

/** A running operator. */
export interface Operator {
  readonly history: OperatorHistory | undefined;
  /** The HTTP server for the status, metrics and commands. The caller must call `listen`. */
  readonly server: Server;
  readonly context: Context;
  readonly loop: ControlLoop;
  /** Opens MySQL sessions for work outside the control loop. */
  readonly access: Access;
  /** Waits until no change of the primary is running or needed, or until the deadline. */
  readonly settle: (deadlineMs: number) => Promise<void>;
  /** Stops all work, releases the locks, and closes the connections. */
  readonly stop: () => Promise<void>;
}

/** The adapter for the environment in which an operator runs: one machine, or Kubernetes. */
export interface Host {
  readonly platform: Platform;
  readonly passwords: { readonly operator: string; readonly replication: string };
  /** The CA certificate (PEM) for the members' TLS certificates; '' if they have none. */
  readonly ca: string;
  /** Publishes an event on the platform, such as a Kubernetes Event, if possible. Never throws. */
  readonly report: (event: OperatorEvent) => void;
  /** The platform's own fields in the operator's status. */
  readonly status?: () => Pick<OperatorView, 'impairedPods'>;
  /** The certificates whose expiry the operator reports. */
  readonly certificates?: readonly Source[];
  /** Without it, the operator keeps its events only in memory. */
  readonly history?: HistoryAccess | undefined;
  /** Called once the operator has started. */
  readonly attend: (operator: Operator) => void;
  /** Called when the operator has stopped. */
  readonly close: () => Promise<void>;
}

/** The real clock, as opposed to the simulation's. */
export const CLOCK: Clock = {
  now: () => performance.now(),
  sleep: (ms, signal) => sleep(ms, undefined, signal === undefined ? {} : { signal }),
  after: (ms, call) => {
    const timer = setTimeout(call, ms).unref();
    return () => clearTimeout(timer);
  },
};

/** Interval between checks of whether a primary change is still pending, ms. */
const SETTLE_POLL_MS = 20;

/** Options for {@link startOperator}. */
export interface OperatorOptions {
  /** The operator's name, as shown in logs and the status. */
  readonly name: string;
  readonly host: Host;
  readonly log: Logger;
  /** How long planned changes wait for a replica to reload its buffer pool. Default: 0. */
  readonly warmUpSeconds?: number;
}

/**
 * Starts an operator, which polls the members. The operator makes changes only once it holds the
 * leader election locks on a quorum of members.
 */
export function startOperator({ name, host, log, warmUpSeconds = 0 }: OperatorOptions): Operator {
  const { platform, passwords } = host;
  const access = accessOf(host);
  const metrics: Metrics = createMetrics(() => snapshotOf(parts));
  const isChanging = (): boolean => loop.isChangePending;
  const history = host.history && new OperatorHistory(name, host.history, log, isChanging);
  const { context, loop } = assemble({
    ...access,
    platform,
    tally: metrics,
    replicationPassword: passwords.replication,
    listen: (event) => {
      const { code, text, member, durationMs, isWarning } = event;
      log[isWarning === true ? 'warn' : 'info']({ code, member, durationMs }, text);
      host.report(event);
      history?.note(event);
    },
  });
  loop.outage.onEnd = (entry) => history?.promoted(entry);
  const diagnostics = new Diagnostics(context);
  const sources = [...(host.certificates ?? []), accountPasswords(context, access)];
  const expiry = new ExpiryMonitor(sources, context.journal);
  const eligibility = new Eligibility(context, loop, diagnostics);
  const recall = (): Promise<readonly HistoryEntry[]> => entriesOf(history);
  const comparer = new Comparer({ context, access, eligibility, recall });
  const survey = new Survey(platform.members, access);
  const parts = { context, loop, diagnostics, survey, expiry, comparer, eligibility };
  const stopped = new AbortController();
  const { signal } = stopped;
  const hold = keepEventsRunning({ context, loop }, access, signal);
  const server = statusServer({
    ...pagesOf({ name, host }, metrics, { ...parts, hold }),
    ...commandRoutes(operatorToken(passwords.operator), {
      ...commandsOf(context, loop, parts),
      [OPERATOR_API.kill]: killCommand(context, access),
      [OPERATOR_API.releaseEvents]: hold.release,
      [OPERATOR_API.locks]: locksCommand(platform.members, access),
      [OPERATOR_API.statements]: survey.statements,
    }),
  });
  diagnostics.start(access, signal);
  survey.start(signal);
  const hasSpace = (member: string): boolean => diagnostics.hasSpace(member);
  context.warmth.start(platform.members, { ...access, warmUpSeconds, hasSpace, signal });
  comparer.start(signal);
  new LostGateways(context).start(access, signal);
  for (const member of platform.members) new Evictor(context, member).start(access, signal);
  void expiry.run(CLOCK, signal);
  void context.peer.run(signal);
  context.watch.start();
  const operator: Operator = {
    server,
    history,
    context,
    loop,
    access,
    settle: async (deadlineMs) => {
      const until = CLOCK.now() + deadlineMs;
      while (loop.isChangePending && CLOCK.now() < until) await CLOCK.sleep(SETTLE_POLL_MS);
    },
    stop: async () => {
      server.close();
      stopped.abort();
      context.watch.stop();
      await loop.stop();
    },
  };
  host.attend(operator);
  return operator;
}

const entriesOf = async (history?: OperatorHistory): Promise<readonly HistoryEntry[]> =>
  (await history?.recorder.read()) ?? [];

const accessOf = ({ ca, passwords }: Host): Access => ({
  open: sessionsWith(encryptionBy(ca)),
  clock: CLOCK,
  login: { user: USERS.operator, password: passwords.operator },
});

interface Dependencies extends Comparing, Pick<Operator, 'loop'> {
  readonly diagnostics: Diagnostics;
  readonly survey: Survey;
  readonly expiry: ExpiryMonitor;
}

function snapshotOf(parts: Dependencies): Snapshot {
  const { context, loop, diagnostics, expiry } = parts;
  const observation = loop.observe();
  return {
    observation,
    diagnosis: diagnostics.diagnose(observation.members),
    site: siteView(context, observation),
    leads: context.locks.leads,
    paused: context.platform.paused(),
    lastContactMs: context.watch.lastContactMs(),
    expiries: expiry.expiries,
    comparison: comparisonView(parts),
  };
}

function pagesOf(
  { name, host }: Pick<OperatorOptions, 'name' | 'host'>,
  metrics: Metrics,
  parts: Dependencies & { readonly hold: EventHold },
): Readonly<Record<string, Route>> {
  const { context, loop, diagnostics, survey, expiry, hold } = parts;
  const status = (): object => ({
    ...statusOf(name, context, loop, (members) => diagnostics.diagnose(members)),
    expiries: expiryViews(expiry.expiries, Date.now()),
    comparison: comparisonView(parts),
    differingVariables: survey.differingVariables,
    ...(hold.isHeld() && { eventsHeld: true }),
    ...host.status?.(),
  });
  return {
    '/healthz': probeRoute(),
    '/status': jsonRoute(status),
    '/metrics': metricsRoute(metrics.page),
  };
}
