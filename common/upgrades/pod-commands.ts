import { commandLineOf } from '../deployment/programs.ts';

/** The files of these programs in the image of 0.6.0, which has no `run.ts`. */
const PREVIOUS_FILES = {
  'operator-command': 'operator/kubernetes/order.ts',
  'backup-command': 'backup/in-pod.ts',
  'export-backup': 'maintenance/restore/export-process.ts',
} as const;

/**
 * The command that runs a program in a running pod, which may be of the previous release: the CLI
 * takes a backup before a rolling upgrade, and the controller polls the status during it.
 */
export function execCommandOf(program: keyof typeof PREVIOUS_FILES, ...args: string[]): string[] {
  const current = `exec ${commandLineOf(program)} "$@"`;
  const previous = `exec node ${PREVIOUS_FILES[program]} "$@"`;
  return ['sh', '-c', `if [ -e run.ts ]; then ${current}; else ${previous}; fi`, 'sh', ...args];
}
