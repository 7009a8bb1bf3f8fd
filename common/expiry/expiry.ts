/** A certificate or a password, with its validity period in ms since 1970. */
export interface Expiry {
  readonly kind: 'certificate' | 'password';
  /** Unique within its kind, such as `gateway`, `gateway-ca` or `'shop'@'%'`. */
  readonly name: string;
  /** The subject of a sentence, such as "The HTTPS certificate". */
  readonly description: string;
  readonly issuedAt: number;
  readonly expiresAt: number;
  /** What fails after the expiry, as a clause in the present tense. */
  readonly effect: string;
  readonly remedy: string;
}

/** An {@link Expiry} in the operator's status. */
export interface ExpiryView extends Pick<Expiry, 'kind' | 'name' | 'remedy'> {
  readonly state: 'valid' | 'expiring' | 'expired';
  /** In ISO 8601 format. */
  readonly expiresAt: string;
  readonly reason: string;
}

const LONGEST_WARNING_MS = 30 * 86_400_000;
/**
 * cert-manager and ACME clients renew when a third of the lifetime is left, and a `renewBefore` of 15
 * days in 90 is common. With this fraction, only a renewal that is overdue causes a warning.
 */
const WARNING_FRACTION = 1 / 8;

/** How long before the expiry the warning begins, ms. */
export const warningMs = ({ issuedAt, expiresAt }: Expiry): number =>
  Math.min(LONGEST_WARNING_MS, Math.max(0, expiresAt - issuedAt) * WARNING_FRACTION);

function stateOf(expiry: Expiry, now: number): ExpiryView['state'] {
  if (now > expiry.expiresAt) return 'expired';
  return expiry.expiresAt - now < warningMs(expiry) ? 'expiring' : 'valid';
}

/** Describes each item, the earliest expiry first. @param now ms since 1970 */
export const expiryViews = (expiries: readonly Expiry[], now: number): readonly ExpiryView[] =>
  expiries
    .toSorted((a, b) => a.expiresAt - b.expiresAt)
    .map((expiry) => {
      const { kind, name, description, effect, remedy } = expiry;
      const state = stateOf(expiry, now);
      const expiresAt = new Date(expiry.expiresAt).toISOString();
      const reason =
        state === 'expired'
          ? `${description} expired at ${expiresAt}, so ${effect}.`
          : `${description} expires at ${expiresAt}. After that, ${effect}.`;
      return { kind, name, state, expiresAt, reason, remedy };
    });
