import { Gauge, type Registry } from 'prom-client';
import type { SiteView } from '../view.ts';

/** Registers the gauges of the two sites. @returns a function that sets them */
export function siteGauges(
  registers: Registry[],
): (now: { readonly site?: SiteView | undefined }) => void {
  const lag = new Gauge({
    name: 'holdfast_operator_site_lag_seconds',
    help: "Replication lag of the standby site, by this site's role; +Inf while unknown, and absent without another site",
    labelNames: ['role'],
    registers,
  });
  return ({ site }) => {
    lag.reset();
    if (site !== undefined) lag.set({ role: site.role }, site.lagSeconds ?? Infinity);
  };
}
