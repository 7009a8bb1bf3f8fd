import { setTimeout as sleep } from 'node:timers/promises';
import { signalGroup, signalProcess } from '../../common/system/processes.ts';
import { portsFrom } from '../../platform/local/stack/layout.ts';
import { setCut } from '../../platform/local/virtual-ip/cut.ts';
import { agentStatus } from '../../platform/local/virtual-ip/status.ts';
import type { Fault, Stage, DrillSpec } from '../scenario.ts';
import { untilEffect } from '../stack/under-test.ts';
import { saturateCpus } from './cpu.ts';
import { whileProbing } from './outage-probe.ts';
import { kill } from './processes.ts';
import { inSteps, Steps } from './steps.ts';
import { named, restarted, type Victim } from './victims.ts';
import { Visitors } from './visitors.ts';

/* Faults of the nginx that holds the virtual IP. With the default priorities, that is nginx-0. */

/**
 * How long each fault lasts. After taking over the virtual IP, a node briefly forwards existing
 * connections to the previous holder. The fault outlasts this forwarding, so those connections are
 * reset.
 */
const FAULT_MS = 4000;

/** Waits until nginx-0 is the only holder of the virtual IP. */
async function masterHolds({ stack, signal }: Stage): Promise<void> {
  await untilEffect('The return of the virtual IP to nginx-0', { signal }, async () => {
    const [first, ...others] = (await stack.status()).virtualIp?.nodes ?? [];
    return first?.state === 'master' && others.every(({ state }) => state === 'backup');
  });
}

/**
 * Prepares to watch for the takeover of the virtual IP.
 * @returns a function that waits until nginx-1 holds the virtual IP. The function polls the
 * keepalived agent directly, and so works even while the supervisor is frozen.
 */
async function takeoverIn(stage: Stage): Promise<() => Promise<unknown>> {
  const { pid } = await named('keepalived-1')(stage);
  const port = portsFrom(stage.stack.basePort).keepalived(1);
  const { signal } = stage;
  return () =>
    untilEffect(
      'The takeover by nginx-1',
      { signal, everyMs: 20 },
      async () => (await agentStatus({ pid, port }))?.state === 'master',
    );
}

interface Master {
  readonly nginx: Victim;
  readonly keepalived: Victim;
  readonly supervisorPid: number;
  readonly dataDir: string;
}

interface NginxFault {
  /** New connections are refused until the takeover, so a request may fail before it connects. */
  readonly refuses?: true;
  readonly inject: (master: Master, steps: Steps) => void | Promise<void>;
  /** Undoes the fault. Called even if the injection or the takeover fails. */
  readonly repair: (master: Master, steps: Steps) => void | Promise<void>;
}

/**
 * Injects a fault into nginx-0, which holds the virtual IP, and waits until nginx-1 takes over.
 * Then repairs nginx-0, and waits until the IP has moved back.
 */
const failover =
  ({ inject, repair, refuses }: NginxFault): Fault =>
  async (stage) => {
    const { stack, now } = stage;
    const steps = new Steps(stage);
    const master = {
      nginx: await named('nginx-0')(stage),
      keepalived: await named('keepalived-0')(stage),
      supervisorPid: (await stack.status()).pid,
      dataDir: stack.dataDir,
    };
    const takeover = await takeoverIn(stage);
    let probed;
    try {
      probed = await whileProbing(stack.urls[0] ?? '', now, async () => {
        await inject(master, steps);
        await takeover();
        steps.saw('nginx-1 holds the virtual IP.');
        return now();
      });
      await steps.lasted(FAULT_MS);
    } finally {
      await repair(master, steps);
    }
    await masterHolds(stage);
    steps.saw('nginx-0 holds the virtual IP again.');
    // Allow failures on all connections opened before the takeover, because they belong to the
    // broken nginx-0. One that waited throughout a freeze gets its response, and is reset only then.
    const movedMs = probed.result;
    const extent = refuses
      ? { untilMs: movedMs }
      : { untilMs: now(), movedMs, addresses: new Set(stack.urls) };
    const damage = steps.damage({ fromMs: steps.startedMs, ports: null, ...extent });
    return { ...damage, outageMs: probed.outageMs };
  };

const killed: NginxFault = {
  refuses: true,
  inject: ({ nginx, supervisorPid }, steps) => {
    // Freeze the supervisor, which would otherwise restart nginx before keepalived notices.
    signalProcess(supervisorPid, 'SIGSTOP');
    kill(nginx, steps);
  },
  repair: ({ supervisorPid }, steps) => {
    steps.did('The supervisor, which was frozen until now, may restart nginx-0.');
    signalProcess(supervisorPid, 'SIGCONT');
  },
};

const frozen = (...parts: readonly ('keepalived' | 'nginx')[]): NginxFault => ({
  inject: (master, steps) => {
    steps.did(`SIGSTOP was sent to ${parts.map((part) => master[part].name).join(' and ')}.`);
    for (const part of parts) signalGroup(master[part].pid, 'SIGSTOP');
  },
  repair: (master, steps) => {
    steps.did('The frozen processes were resumed (SIGCONT).');
    for (const part of parts.toReversed()) signalGroup(master[part].pid, 'SIGCONT');
  },
});

const cutOff: NginxFault = {
  inject: ({ dataDir }, steps) => {
    steps.did('nginx-0 was disconnected from the bridge, with its link still up.');
    return setCut(dataDir, 0, true);
  },
  repair: ({ dataDir }, steps) => {
    steps.did('nginx-0 was reconnected.');
    return setCut(dataDir, 0, false);
  },
};

const VISITORS = 4;
const VISIT_MS = 300;
/**
 * The drill restarts keepalived only in every fifth round of moving the virtual IP. With more
 * restarts, the drill would spend most of its time waiting for the supervisor's exponential
 * backoff.
 */
const RESTART_EVERY = 5;

/**
 * Repeatedly moves the virtual IP from a healthy nginx-0 to nginx-1 and back. After each move, the
 * new holder must forward the packets of existing connections to the previous holder. Both nginx
 * instances have open connections, so this forwarding is tested in both directions.
 */
const preemptions = (rounds: number): Fault =>
  inSteps(async (stage, steps) => {
    const takeover = await takeoverIn(stage);
    const visitors = new Visitors(stage.stack.urls);
    try {
      for (let round = 1; round <= rounds; round += 1) {
        const keepalived = await named('keepalived-0')(stage);
        const isRestart = round % RESTART_EVERY === 0;
        steps.did(`Round ${round}: keepalived-0 was ${isRestart ? 'restarted' : 'frozen'}.`);
        if (isRestart) signalProcess(keepalived.pid, 'SIGTERM');
        else signalGroup(keepalived.pid, 'SIGSTOP');
        try {
          await takeover();
          await visitors.replace(VISITORS);
          await sleep(VISIT_MS, undefined, { signal: stage.signal });
        } finally {
          signalGroup(keepalived.pid, 'SIGCONT');
        }
        if (isRestart) await restarted(stage, keepalived);
        await masterHolds(stage);
        await sleep(VISIT_MS, undefined, { signal: stage.signal });
      }
    } finally {
      await visitors.replace(0);
    }
    steps.saw(`nginx-0 preempted ${rounds} times. ${visitors.verdict()}`);
  });

/**
 * Saturates every CPU. The virtual IP may move although no nginx is down, as long as no request
 * fails.
 */
const saturated = (forMs: number): Fault =>
  inSteps(async (stage, steps) => {
    const since = new Date().toISOString();
    const visitors = new Visitors(stage.stack.urls);
    const takeovers = new Set<string>();
    try {
      await using _busy = saturateCpus(steps);
      while (stage.now() < steps.startedMs + forMs) {
        await visitors.replace(VISITORS);
        await sleep(1000, undefined, { signal: stage.signal });
        const status = await stage.stack.status().catch(() => undefined);
        const recent = (status?.events ?? []).filter(
          ({ at, code, text }) =>
            code === 'VIRTUAL_IP_ACQUIRED' && at > since && text.startsWith('nginx-1'),
        );
        for (const { at } of recent) takeovers.add(at);
      }
    } finally {
      await visitors.replace(0);
    }
    steps.did(`The threads were stopped. False takeovers: ${takeovers.size}.`);
    steps.saw(visitors.verdict());
  });

const failsOver = (medianOutageMs: number): NonNullable<DrillSpec['bounds']> => ({
  failures: 'on the broken nginx',
  medianOutageMs,
});

/** The drills of the virtual IP. */
export const VIRTUAL_IP: readonly DrillSpec[] = (
  [
    {
      name: 'virtual-ip-kill',
      says: 'kill -9 of the nginx that holds the virtual IP',
      fault: failover(killed),
      bounds: failsOver(500),
    },
    {
      name: 'virtual-ip-pause',
      says: 'the nginx that holds the virtual IP is frozen together with its keepalived',
      fault: failover(frozen('keepalived', 'nginx')),
      bounds: failsOver(500),
      // A frozen nginx is withdrawn, and each repeated withdrawal doubles the time until it returns.
      needsNewStack: true,
    },
    {
      name: 'virtual-ip-cut',
      says: 'network partition between the nginx that holds the virtual IP and its clients and peers',
      fault: failover(cutOff),
      bounds: failsOver(500),
    },
    {
      name: 'virtual-ip-freeze-nginx',
      says: 'the nginx that holds the virtual IP is frozen, while its keepalived runs',
      fault: failover(frozen('nginx')),
      bounds: failsOver(1000),
      needsNewStack: true,
    },
    {
      name: 'virtual-ip-preempt',
      says: 'the master returns and takes the virtual IP back, 20 times',
      fault: preemptions(20),
    },
    {
      name: 'virtual-ip-saturated',
      says: 'all CPUs are saturated for 10 minutes, with a virtual IP',
      fault: saturated(600_000),
      onlyByName: true,
    },
  ] satisfies readonly DrillSpec[]
).map((drill) => ({ ...drill, needs: 'virtual IP', prepare: masterHolds }));
