import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { settingsFrom, type Settings } from '../../common/config/settings.ts';
import { CACHE_DIR } from '../../common/paths.ts';
import { argvOf, run, RunError } from '../../common/system/run.ts';
import { findPrometheus } from '../../platform/local/programs/programs.ts';
import { localScrapeConfig } from '../../platform/local/scrape-config.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { slowTest } from '../../testing/tiers.ts';
import { ruleFile } from './rules.ts';
import { dashboardQueries } from './testing/dashboard.ts';
import { HEALTHY, SCENARIOS, type Scenario } from './testing/scenarios.ts';

/* Tests the alerting rules with promtool, using their production durations. */

const { promtool: program } = await findPrometheus({
  cacheDir: CACHE_DIR,
  report: () => undefined,
});
const cwd = temporaryDirectory('holdfast-promtool-');

const WITH_BACKUPS = { backup: { repository: 's3:https://store.example/backups' } };

function write(name: string, content: object): string {
  writeFileSync(join(cwd, name), stringify(content));
  return name;
}

const promtool = (...args: readonly string[]): Promise<string> =>
  run(argvOf(program, args), { cwd }).then(
    ({ stdout }) => stdout,
    (error: unknown) => assert.fail(error instanceof RunError ? error.output : String(error)),
  );

test('promtool accepts the rules and scrape jobs of two installations in one configuration', async () => {
  const settings = settingsFrom([WITH_BACKUPS]);
  const config = write('prometheus.yml', {
    rule_files: ['a', 'b'].map((name) => write(`${name}.yml`, ruleFile(settings, name))),
    scrape_configs: ['a', 'b'].map((name) => localScrapeConfig(settings, name)),
  });
  const output = await promtool('check', 'config', '--lint-fatal', config);
  const { length } = ruleFile(settings, 'a').groups.flatMap(({ rules }) => rules);
  assert.ok(length > 0);
  assert.deepEqual(output.match(/\d+(?= rules found)/g)?.map(Number), [length, length]);
});

const seriesOf = (namespace: string, series: Scenario['series']): readonly object[] =>
  Object.entries(series)
    .filter(([, values]) => values !== '')
    .map(([name, values]) => ({ series: name.replace('{', `{namespace="${namespace}",`), values }));

/**
 * Checks the complete set of firing alerts, so each scenario also verifies that no other alert
 * fires.
 */
const checksOf = ({ firing }: Pick<Scenario, 'firing'>, namespace = 'shop'): readonly object[] =>
  Object.entries(firing).map(([time, alerts]) => ({
    expr: 'sum without (alertstate, severity) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((alert) => {
      const [name, ...labels] = alert.split(' ');
      const all = [`namespace="${namespace}"`, `alertname="Holdfast${name}"`, ...labels];
      return { labels: `{${all.join(',')}}`, value: 1 };
    }),
  }));

for (const scenario of SCENARIOS) {
  test(scenario.name, async () => {
    // Add a healthy installation, `blog`, to the same Prometheus. It must not mask the alerts of
    // `shop`, or fire any alert of its own.
    const rules = [
      write('shop.yml', ruleFile(settingsFrom([scenario.settings ?? WITH_BACKUPS]), 'shop')),
      write('blog.yml', ruleFile(settingsFrom([WITH_BACKUPS]), 'blog')),
    ];
    const series = [
      ...seriesOf('shop', { ...HEALTHY, ...scenario.series }),
      ...seriesOf('blog', HEALTHY),
    ];
    const file = write('test.yml', {
      rule_files: rules,
      evaluation_interval: '1m',
      tests: [{ interval: '1m', input_series: series, promql_expr_test: checksOf(scenario) }],
    });
    await promtool('test', 'rules', file);
  });
}

const sharded = (given: object): Settings => {
  const settings = settingsFrom([given]);
  return { ...settings, mysql: { ...settings.mysql, shards: 3 } };
};
const NAMESPACES = ['shop', 'shop-shard-1', 'shop-shard-2'];
/** Matches the series and alerts of components that run only in shard 0's namespace. */
const SHARED = /gateway|web|reader|ApiErrors|CacheUnavailable|[Mm]igration/;

/** The series of three shards. The scenario applies to one shard, and the others are healthy. */
const shardSeries = (
  { series }: Pick<Scenario, 'series'>,
  faultyShard: number,
): readonly object[] =>
  NAMESPACES.flatMap((namespace, shard) => {
    const all = Object.entries({ ...HEALTHY, ...(shard === faultyShard && series) });
    const own = all.filter(([name]) => shard === 0 || !SHARED.test(name));
    return seriesOf(namespace, Object.fromEntries(own));
  });

function shardChecks({ firing }: Scenario, faultyShard: number): readonly object[] {
  const labeled = (alert: string): readonly string[] => {
    if (!SHARED.test(alert)) return [`${alert} shard="${faultyShard}"`];
    return faultyShard === 0 ? [alert] : [];
  };
  const entries = Object.entries(firing).map(([time, alerts]) => [time, alerts.flatMap(labeled)]);
  return checksOf(
    { firing: Object.fromEntries(entries) as Scenario['firing'] },
    NAMESPACES[faultyShard],
  );
}

for (const [settings, scenarios] of Map.groupBy(
  SCENARIOS,
  (scenario) => scenario.settings ?? WITH_BACKUPS,
)) {
  const names = scenarios.length === 1 ? scenarios[0]?.name : `${scenarios.length} stories`;
  slowTest(`with three shards, only the affected shard alerts: ${names}`, {}, async () => {
    const tests = scenarios.flatMap((scenario) =>
      [0, 2].map((faultyShard) => ({
        name: `${scenario.name}, on shard ${faultyShard}`,
        interval: '1m',
        input_series: shardSeries(scenario, faultyShard),
        promql_expr_test: shardChecks(scenario, faultyShard),
      })),
    );
    const rules = write('shards.yml', ruleFile(sharded(settings), 'shop'));
    await promtool('check', 'rules', '--lint-fatal', rules);
    const file = write('test.yml', { rule_files: [rules], evaluation_interval: '1m', tests });
    await promtool('test', 'rules', file);
  });
}

test('the alert summary and the dashboard identify the shard that has no primary', async () => {
  const scenario = SCENARIOS.find(({ name }) => name.startsWith('a lost quorum'));
  assert.ok(scenario);
  const alert = {
    exp_labels: { namespace: 'shop-shard-1', severity: 'critical', shard: '1' },
    exp_annotations: {
      summary: 'Shard 1: MySQL has no writable primary, or writes on it are blocked.',
      runbook_url: 'docs/guides/monitoring.md#holdfastwritesunavailable',
    },
  };
  const available = [1, 0, 1].map((value, shard) => ({
    labels: `{namespace="${NAMESPACES[shard]}"}`,
    value,
  }));
  const { expr } =
    dashboardQueries('shop', 3).find(({ title }) => title.startsWith('Writes are available')) ?? {};
  const eval_time = '12m';
  const file = write('test.yml', {
    rule_files: [write('shards.yml', ruleFile(sharded({}), 'shop'))],
    tests: [
      {
        interval: '1m',
        input_series: [...shardSeries(scenario, 1), ...seriesOf('shop-2', HEALTHY)],
        alert_rule_test: [
          { eval_time, alertname: 'HoldfastWritesUnavailable', exp_alerts: [alert] },
        ],
        promql_expr_test: [
          { eval_time, expr, exp_samples: available },
          ...shardChecks(scenario, 1),
        ],
      },
    ],
  });
  await promtool('test', 'rules', file);
});

test("the replication lag alert's summary names the member and its lag", async () => {
  const lag = 'holdfast_operator_replication_lag_seconds{instance="a",member="mysql-1"}';
  const expected = {
    exp_labels: { namespace: 'shop', severity: 'warning', member: 'mysql-1' },
    exp_annotations: {
      summary: 'mysql-1 has a replication lag of 1m 30s.',
      runbook_url: 'docs/guides/monitoring.md#holdfastreplicationlag',
    },
  };
  const check = { eval_time: '9m', alertname: 'HoldfastReplicationLag', exp_alerts: [expected] };
  const series = seriesOf('shop', { ...HEALTHY, [lag]: '90x10' });
  const file = write('test.yml', {
    rule_files: [write('shop.yml', ruleFile(settingsFrom([]), 'shop'))],
    tests: [{ interval: '1m', input_series: series, alert_rule_test: [check] }],
  });
  await promtool('test', 'rules', file);
});
