import type { Settings } from '../../common/config/settings.ts';
import { APP } from '../../common/deployment/kubernetes.ts';
import { alertsFor } from './alerts.ts';
import { componentsOf, isPerShard, shardsOf, type Component } from './targets.ts';

/** An alerting rule of Prometheus. */
interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly runbook_url: string };
}

/** A Prometheus rule file. The `spec` of a PrometheusRule has the same shape. */
export interface RuleFile {
  readonly groups: readonly { readonly name: string; readonly rules: readonly Rule[] }[];
}

const duration = (seconds: number): string =>
  seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;

/**
 * The scrape targets that one Prometheus rule group covers: those of one shard or, if `shard` is
 * unset, of the whole installation.
 */
interface Group {
  readonly name: string;
  readonly namespace: string;
  readonly components: readonly Component[];
  readonly shard?: number;
}

/** Each shard gets its own rule group, so a healthy shard cannot mask another shard's problem. */
function groupsOf(settings: Settings, namespace: string): readonly Group[] {
  const whole = { name: namespace, namespace, components: componentsOf(settings) };
  if (settings.mysql.shards === 1) return [whole];
  return [
    { ...whole, components: whole.components.filter((one) => !isPerShard(one)) },
    ...shardsOf(settings, namespace).map((targets) => ({
      ...targets,
      name: `${namespace}-shard-${targets.shard}`,
      components: targets.components.filter(isPerShard),
    })),
  ].filter(({ components }) => components.length > 0);
}

function rulesOf(settings: Settings, group: Group, speedup: number): RuleFile['groups'][number] {
  const { namespace, shard } = group;
  const alerts = alertsFor({ ...group, settings, minutes: (count) => (count * 60) / speedup });
  const rules = alerts.map(({ name, severity, expr, forSeconds, summary }) => ({
    alert: name,
    expr,
    ...(forSeconds === 0 ? {} : { for: duration(forSeconds) }),
    labels: { namespace, severity, ...(shard !== undefined && { shard: String(shard) }) },
    annotations: {
      summary: shard === undefined ? summary : `Shard ${shard}: ${summary}`,
      runbook_url: `${settings.monitoring.runbookUrl}#${name.toLowerCase()}`,
    },
  }));
  return { name: `${APP}-${group.name}`, rules };
}

/**
 * The alerting rules of one installation, with all its shards.
 * @param namespace the `namespace` label of the installation's targets
 * @param speedup lets drills shorten all durations, windows and time thresholds by this factor,
 * which must divide 60
 */
export const ruleFile = (settings: Settings, namespace: string, speedup = 1): RuleFile => ({
  groups: groupsOf(settings, namespace).map((group) => rulesOf(settings, group, speedup)),
});

/**
 * The rules for the pods in `settings.namespace` only. Each additional shard has its own rules.
 * @param shard the shard number, if `settings` belongs to an additional shard
 */
export const namespaceRules = (settings: Settings, shard?: number): RuleFile => ({
  groups: groupsOf(settings, settings.namespace)
    .filter(({ namespace }) => namespace === settings.namespace)
    .map((group) => rulesOf(settings, shard === undefined ? group : { ...group, shard }, 1)),
});
