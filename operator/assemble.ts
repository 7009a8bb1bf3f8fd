import pLimit from 'p-limit';
import { acknowledgments, quorum } from '../common/mysql/members.ts';
import { sitePassword } from '../common/mysql/sites.ts';
import type { Context } from './act/context.ts';
import { PendingComparisons } from './compare/pending.ts';
import { Journal, type OperatorEvent } from './journal.ts';
import { ControlLoop } from './loop.ts';
import { MemberControl } from './mysql/control.ts';
import { Locks } from './mysql/locks/locks.ts';
import type { Login, OpenSession } from './mysql/session.ts';
import { ClusterWatch } from './observe/cluster.ts';
import { StandstillReport } from './observe/standstill.ts';
import type { Clock, Platform, Tally } from './ports.ts';
import { PeerWatch } from './site/peer.ts';
import { WarmthMonitor } from './warmth/monitor.ts';

/** The operator's external dependencies. The simulation supplies its own implementations. */
export interface Surroundings {
  readonly platform: Platform;
  readonly login: Login;
  readonly replicationPassword: string;
  readonly open: OpenSession;
  readonly clock: Clock;
  /** Called with each event that the operator logs, such as a promotion. */
  readonly listen: (event: OperatorEvent) => void;
  readonly tally: Tally;
}

/** Wires up the operator's components. Nothing runs until `context.watch.start()`. */
export function assemble({
  platform,
  login,
  replicationPassword,
  open: connect,
  clock,
  listen,
  tally,
}: Surroundings): { readonly context: Context; readonly loop: ControlLoop } {
  const { members } = platform;
  const journal = new Journal(
    members.map(({ name }) => name),
    listen,
  );
  const open: OpenSession = (session) =>
    connect({ ...session, graceMs: () => watch.graceMs(session.member.name) });
  const standstill = new StandstillReport();
  const locks = new Locks(members, { login, open, clock, platform });
  const watch = new ClusterWatch({
    platform,
    login,
    open,
    clock,
    nudge: () => loop.nudge(),
    isRelieved: () => platform.isRelieved?.() === true && locks.areTaken,
    stoodStill: (lateMs) => {
      const text = standstill.add(lateMs, clock.now());
      if (text !== undefined) journal.warn('OPERATOR_STALLED', text);
    },
  });
  const options = { operator: login, open, replicationPassword, members: members.length };
  const controls = new Map(
    locks.all.map((lock) => {
      const { name } = lock.member;
      return [name, new MemberControl({ ...options, lock, syncProxy: watch.proxies.get(name) })];
    }),
  );
  const context: Context = {
    platform,
    clock,
    locks,
    watch,
    peer: new PeerWatch({
      platform,
      clock,
      journal,
      open: connect,
      password: sitePassword(replicationPassword),
      known: () => watch.known(),
      nudge: () => loop.nudge(),
    }),
    warmth: new WarmthMonitor(() => watch.known()),
    comparisons: new PendingComparisons(members.map(({ name }) => name)),
    journal,
    tally,
    controls,
    wiping: pLimit(1),
    followings: new Map(),
    quorum: quorum(members.length),
    acknowledgments: acknowledgments(members.length),
  };
  const loop = new ControlLoop(context);
  return { context, loop };
}
