/**
 * The programs of the container image, and their source files. Manifests and the CLI of other
 * releases use the names, so a name must not change.
 */
export const PROGRAMS = {
  gateway: 'gateway/main.ts',
  'install-procedures': 'gateway/install-process.ts',
  operator: 'operator/main.ts',
  'operator-command': 'operator/kubernetes/order.ts',
  'virtual-ip': 'operator/virtual-ip/main.ts',
  'sync-proxy': 'servers/sync-proxy/main.ts',
  'load-time-zones': 'servers/mysql/time-zones-process.ts',
  'copy-certificate': 'servers/nginx/certificate-process.ts',
  service: 'service/main.ts',
  'migrate-schema': 'service/migrate.ts',
  backup: 'backup/main.ts',
  'backup-command': 'backup/in-pod.ts',
  'restore-volume': 'backup/first-data.ts',
  'export-backup': 'maintenance/restore/export-process.ts',
  maintenance: 'platform/kubernetes/maintenance-process.ts',
  controller: 'platform/kubernetes/controller-process.ts',
} as const;

export type Program = keyof typeof PROGRAMS;

export const isProgram = (name: string): name is Program => Object.hasOwn(PROGRAMS, name);

/** The command that starts a program in a container. */
export const commandOf = (program: Program, nodeOptions: readonly string[] = []): string[] => [
  'node',
  ...nodeOptions,
  'run.ts',
  program,
];

/** {@link commandOf} for a shell script. */
export const commandLineOf = (program: Program, nodeOptions: readonly string[] = []): string =>
  commandOf(program, nodeOptions).join(' ');
