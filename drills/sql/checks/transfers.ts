import { isOk, ofType, type Finding, type Operation } from '../history.ts';

const totalOf = ({ balances }: Operation<'audit'>): number => balances.reduce((a, b) => a + b, 0);

/** Checks that the balances of every snapshot add up to zero, as they did at first. */
export function checkTransfers(operations: readonly Operation[]): Finding[] {
  const audit = ofType(operations, 'audit').find((one) => isOk(one) && totalOf(one) !== 0);
  if (audit === undefined) return [];
  const total = totalOf(audit);
  const suspects = ofType(operations, 'transfer').filter(
    ({ amount, startMs }) => amount === Math.abs(total) && startMs <= audit.endMs,
  );
  const text = `The balances of one snapshot add up to ${total} instead of 0.`;
  return [{ kind: 'wrong total', text, operations: [...suspects.slice(-1), audit] }];
}
