import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ruleFile, type RuleFile } from '../../charts-ts/monitoring/rules.ts';
import { dashboardQueries } from '../../charts-ts/monitoring/testing/dashboard.ts';
import { until } from '../../common/async/wait.ts';
import { resolveSettings } from '../../common/config/settings.ts';
import { DRILL_LOAD, slowed } from '../../drills/api/load/load.ts';
import type { Figures } from '../../drills/api/load/requests.ts';
import { Disks } from '../../drills/harness/disks.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import { localScrapeConfig } from '../../platform/local/scrape-config.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';
import { BACKUP_ALERTS, CAUSES, type Cause } from './fixtures/causes.ts';
import { startPrometheus, type Prometheus } from './fixtures/prometheus.ts';

/**
 * The test also loads a copy of the alert rules with all durations divided by this factor, so that
 * a minute becomes two seconds.
 */
const SPEEDUP = 30;
/**
 * How long the load runs without a fault. It exceeds the longest `for` clause of the sped-up alert
 * rules, so that a false alarm has time to fire.
 */
const NO_FAULT_MS = 65_000;
const WAIT = { timeoutMs: 150_000, everyMs: 500 };
const NAMESPACE = 'drill';

const settingsOf = (values: object) =>
  resolveSettings([{ source: 'test', values }], 'local').settings;

/**
 * Builds the alert rules with a `durations` label, so that one Prometheus can evaluate two copies:
 * the rules as shipped, and the rules with shortened durations.
 */
const groupsOf = (durations: 'shipped' | 'shortened', speedup: number): RuleFile['groups'] =>
  ruleFile(settingsOf({ backup: { repository: '/backups' } }), NAMESPACE, speedup).groups.map(
    ({ rules }) => ({
      name: durations,
      rules: rules.map((rule) => ({ ...rule, labels: { ...rule.labels, durations } })),
    }),
  );
const RULES = { groups: [...groupsOf('shipped', 1), ...groupsOf('shortened', SPEEDUP)] };

/**
 * Returns the additional alerts that the test tolerates because clients really saw errors or slow
 * writes. On a busy machine, any drill can stall for seconds. That is enough to fire an alert,
 * since the test shortens the rules' durations from minutes to seconds.
 */
const confirmedBy = ({ failed, slowestWriteMs }: Figures): readonly string[] => [
  ...(failed > 0 ? ['HoldfastApiErrors'] : []),
  ...(slowestWriteMs > 60_000 / SPEEDUP ? ['HoldfastWritesUnavailable'] : []),
];

/** Runs `inject`, and checks which alerts fire from now until all have resolved. */
async function expectAlerts(
  { query }: Prometheus,
  { fires, mayFire = [], isBrief }: Omit<Cause, 'name' | 'fault'>,
  inject: (fired: () => Promise<string>) => Promise<Figures | void>,
): Promise<string> {
  const startedAt = Date.now();
  const firing = `ALERTS{alertstate="firing", durations="${isBrief ? 'shipped' : 'shortened'}"}`;
  const firedSoFar = async (): Promise<readonly string[]> => {
    const range = `${Date.now() - startedAt + 1}ms`;
    const series = await query(`last_over_time(${firing}[${range}])`);
    return [...new Set(series.map(({ metric }) => metric['alertname'] ?? ''))];
  };
  const fired = async (): Promise<string> => {
    await until({ what: `The firing of ${fires.join(', ')}`, ...WAIT }, async () => {
      const names = await firedSoFar();
      return fires.every((name) => names.includes(name)) ? true : null;
    });
    return `${fires.join(', ')} fired.`;
  };
  const figures = await inject(fired);
  const allowed = [...fires, ...mayFire, ...(figures && !isBrief ? confirmedBy(figures) : [])];
  await fired();
  await until({ what: 'The resolution of all alerts', ...WAIT }, async () => {
    assert.deepEqual(await query('ALERTS{durations="shortened"}'), []);
    return true;
  });
  const all = await firedSoFar();
  assert.deepEqual(
    all.filter((name) => !allowed.includes(name)),
    [],
    'false alarms',
  );
  return `fired: ${all.join(', ') || 'none'}`;
}

slowTest(
  'alerts and dashboard queries work in a real Prometheus that scrapes the stack',
  { timeout: 1_500_000, skip: process.platform !== 'linux' && 'network partitions need Linux' },
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const directory = temporaryDirectory('holdfast-alerts-');
    const disk = join(directory, 'disk');
    const repository = join(disk, 'backups');
    // A file in place of the parent directory makes the repository unwritable, even for root.
    writeFileSync(disk, '');
    const missing = Disks.missingPrerequisite();
    const hasDisks = missing === undefined;
    const own = cleanup.use(await OwnStack.create({ needs: 'links', repository, hasDisks }));
    const { signal } = t;
    const stack = await own.start(signal);
    const load = slowed(DRILL_LOAD, 4);
    const settings = settingsOf({ local: { basePort: stack.basePort }, backup: { repository } });
    await using prometheus = await startPrometheus(localScrapeConfig(settings, NAMESPACE), RULES);
    // Prometheus evaluates rules for a few seconds before its first scrape, so at first every
    // target appears to be absent.
    await until({ what: 'The first scrape of all targets', ...WAIT }, async () => {
      assert.deepEqual(await prometheus.query('ALERTS{alertname!~"HoldfastBackup.+"}'), []);
      return true;
    });

    await t.test('alerts when the backup repository is unwritable', async (sub) => {
      const result = await expectAlerts(prometheus, { fires: BACKUP_ALERTS }, async (fired) => {
        await fired().finally(() => rmSync(disk));
      });
      sub.diagnostic(result);
    });

    await t.test('fires no alert under load when there is no fault', async (sub) => {
      // Discard the load's statistics, so that `expectAlerts` does not excuse an alert because of
      // slow or failed requests.
      const inject = async () => {
        await underLoad(sub, { stack, load }, () => sleep(NO_FAULT_MS));
      };
      sub.diagnostic(await expectAlerts(prometheus, { fires: [] }, inject));
      const shipped = 'last_over_time(ALERTS{alertstate="firing", durations="shipped"}[1h])';
      assert.deepEqual(await prometheus.query(shipped), []);
    });

    for (const cause of CAUSES) {
      const skip = cause.needsDisks === true && !hasDisks && `needs ${missing}`;
      await t.test(`fires only the expected alerts: ${cause.name}`, { skip }, async (sub) => {
        const failures = cause.fires.includes('HoldfastWritesUnavailable') ? 'any' : 'none';
        const result = await expectAlerts(prometheus, cause, (fired) =>
          underLoad(sub, { stack, load, failures }, (stage) =>
            cause.fault(fired)({ ...stage, stack, own }),
          ),
        );
        sub.diagnostic(result);
      });
    }

    await t.test('every dashboard query returns data from Prometheus', async () => {
      const empty: string[] = [];
      for (const { title, expr } of dashboardQueries(NAMESPACE)) {
        // `>= 0` filters out NaN samples, so that they do not count as data.
        const series = await prometheus.query(`count_over_time(((${expr}) >= 0)[30m:1s])`);
        if (series.length === 0) empty.push(title);
      }
      assert.deepEqual(empty, []);
    });
  },
);
