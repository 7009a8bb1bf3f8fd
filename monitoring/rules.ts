import { APP } from '../common/kubernetes.ts';
import type { Settings } from '../config/settings.ts';
import { alertsFor } from './alerts.ts';

/** An alerting rule of Prometheus. */
interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly runbook: string };
}

/** A rule file of Prometheus, and equally the `spec` of a PrometheusRule. */
export interface RuleFile {
  readonly groups: readonly { readonly name: string; readonly rules: readonly Rule[] }[];
}

const duration = (seconds: number): string =>
  seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;

/**
 * The alerting rules of one installation.
 * @param namespace the label of its targets
 * @param speedup divides all durations, windows and time thresholds, for drills; a divisor of 60
 */
export function ruleFile(settings: Settings, namespace: string, speedup = 1): RuleFile {
  const alerts = alertsFor({ settings, namespace, minutes: (count) => (count * 60) / speedup });
  const rules = alerts.map(({ name, severity, expr, forSeconds, summary }) => ({
    alert: name,
    expr,
    ...(forSeconds === 0 ? {} : { for: duration(forSeconds) }),
    labels: { namespace, severity },
    annotations: { summary, runbook: `docs/guides/monitoring.md#${name.toLowerCase()}` },
  }));
  return { groups: [{ name: `${APP}-${namespace}`, rules }] };
}
