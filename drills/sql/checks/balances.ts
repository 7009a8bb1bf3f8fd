import { isOk, ofType, type Finding, type Operation } from '../history.ts';

/** Checks that each XA transaction and event took effect at most once, and once if it was acknowledged. */
export function checkBalances(operations: readonly Operation[]): Finding[] {
  const read = ofType(operations, 'balances').findLast(isOk);
  if (read === undefined) return [];
  const balances = new Map(read.rows?.map(({ key, balance }) => [key, balance]));
  const findings = new Map<string, Finding>();
  for (const one of ofType(operations, 'xa prepare', 'event')) {
    const balance = balances.get(one.key) ?? 0;
    const kind = violationOf(one, balance);
    if (kind === undefined || findings.has(`${kind} ${one.type}`)) continue;
    const text = `The final balance ${one.key} is ${balance}.`;
    findings.set(`${kind} ${one.type}`, { kind, text, operations: [one, read] });
  }
  return [...findings.values()];
}

function violationOf({ outcome }: Operation, balance: number): Finding['kind'] | undefined {
  if (balance > 1) return 'duplicated write';
  if (balance === 0) return outcome === 'ok' ? 'lost write' : undefined;
  return outcome === 'failed' ? 'aborted read' : undefined;
}
