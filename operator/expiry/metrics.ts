import { Gauge, type Registry } from 'prom-client';
import { warningMs, type Expiry } from '../../common/expiry/expiry.ts';

/** Defines the gauges, and returns the function that sets them for a scrape. */
export function expiryGauges(
  registers: Registry[],
): (snapshot: { readonly expiries?: readonly Expiry[] }) => void {
  const gauge = (name: string, help: string): Gauge =>
    new Gauge({ name: `holdfast_operator_${name}`, help, labelNames: ['kind', 'name'], registers });
  const left = gauge(
    'expiry_seconds',
    'Time until a certificate or a password expires; negative afterward',
  );
  const warning = gauge(
    'expiry_warning_seconds',
    'Time before that expiry from which holdfast warns: an eighth of the lifetime, at most 30 days',
  );
  return ({ expiries = [] }) => {
    left.reset();
    warning.reset();
    for (const expiry of expiries) {
      const { kind, name, expiresAt } = expiry;
      left.set({ kind, name }, (expiresAt - Date.now()) / 1000);
      warning.set({ kind, name }, warningMs(expiry) / 1000);
    }
  };
}
