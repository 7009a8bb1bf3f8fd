import type { ExpiryView } from '../../common/expiry/expiry.ts';
import type { StatusView } from '../status/view.ts';
import { error, orOk, warning, type Finding } from './finding.ts';

/**
 * Reports the certificates and passwords that have expired or soon will. An expired password is only
 * a warning, since its account may be unused.
 */
export function judgeExpiries(expiries: readonly ExpiryView[]): readonly Finding[] {
  const [next] = expiries.toSorted((a, b) => a.expiresAt.localeCompare(b.expiresAt));
  if (next === undefined) return [];
  const problems = expiries
    .filter(({ state }) => state !== 'valid')
    .map(({ kind, state, reason, remedy }) =>
      (kind === 'certificate' && state === 'expired' ? error : warning)('expiry', reason, remedy),
    );
  const text = `Nothing expires soon. The ${next.name} ${next.kind} is next, at ${next.expiresAt}.`;
  return orOk(problems, 'expiry', text);
}

/** Checks what the operators of all shards report. */
export const checkExpiries = ({ operator, shards = [] }: StatusView): readonly Finding[] =>
  judgeExpiries([
    ...(operator?.expiries ?? []),
    ...shards
      .slice(1)
      .flatMap(({ shard, expiries = [] }) =>
        expiries.map((one) => Object.assign({}, one, { reason: `Shard ${shard}: ${one.reason}` })),
      ),
  ]);
