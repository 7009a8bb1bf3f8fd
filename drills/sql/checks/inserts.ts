import { isOk, ofType, type Finding, type Operation } from '../history.ts';

/** Checks that the final scan has every acknowledged insert, and none that failed. */
export function checkInserts(operations: readonly Operation[]): Finding[] {
  const scan = ofType(operations, 'scan').findLast(isOk);
  if (scan === undefined) return [];
  const stored = new Set(scan.values);
  const inserts = ofType(operations, 'insert');
  const findings: Finding[] = [];
  const lost = inserts.filter((one) => isOk(one) && !stored.has(one.value));
  if (lost.length > 0) {
    const text = `The final scan lacks ${lost.length} of the acknowledged inserts.`;
    findings.push({ kind: 'lost write', text, operations: [...lost.slice(0, 3), scan] });
  }
  const aborted = inserts.find(({ outcome, value }) => outcome === 'failed' && stored.has(value));
  if (aborted !== undefined) {
    const text = `The final scan has ${aborted.value}, although its insert failed.`;
    findings.push({ kind: 'aborted read', text, operations: [aborted, scan] });
  }
  return findings;
}
