import type { Report } from './check.ts';
import { type Finding, linesOf } from './finding.ts';

/**
 * Words the result of a check. Incompatibilities fail `check` but not `start`, because only the
 * user can know that the application does not depend on them.
 * @param subject the databases and the source's address
 */
export function verdictOf(
  { findings, grants, missingGrants }: Report,
  step: 'check' | 'start',
  subject: string,
  isStarted = false,
): { readonly isRefused: boolean; readonly lines: readonly string[] } {
  const has = (wanted: Finding['severity']): boolean =>
    findings.some(({ severity }) => severity === wanted);
  const details = findings.flatMap(linesOf);
  const next = `npx holdfast migrate ${isStarted ? 'cutover' : 'start, with the same arguments'}`;
  if (has('error'))
    return {
      isRefused: true,
      lines: [`Cannot migrate ${subject}. Nothing was changed.`, ...details, ...missingGrants],
    };
  if (step === 'start') {
    const caveat = has('incompatible')
      ? [
          'The application may not work on the cluster. Resolve what is incompatible before the cutover.',
        ]
      : [];
    return { isRefused: false, lines: [`Migrating ${subject}.`, ...details, ...caveat] };
  }
  if (has('incompatible'))
    return {
      isRefused: true,
      lines: [
        `Not ready to migrate ${subject}: the data can be copied, but the application may not work.`,
        ...details,
        `Next: resolve what is incompatible, and check again. To accept it instead: ${next}`,
      ],
    };
  return {
    isRefused: false,
    lines: [
      `Ready to migrate ${subject}.`,
      ...details,
      "The source's account already has the privileges that it needs:",
      ...grants,
      `Next: ${next}`,
    ],
  };
}
