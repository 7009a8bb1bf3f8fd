/**
 * The programs of the container image, and their source files. Manifests and the CLI of other
 * releases use the names, so a name must not change.
 */
export const PROGRAMS = {
  gateway: 'gateway/main.ts',
  'install-procedures': 'gateway/procedures/install-process.ts',
  operator: 'operator/main.ts',
  'operator-command': 'operator/kubernetes/send-command.ts',
  'virtual-ip': 'operator/virtual-ip/main.ts',
  'sync-proxy': 'common/servers/sync-proxy/main.ts',
  'load-time-zones': 'common/servers/mysql/time-zones/time-zones-process.ts',
  'copy-certificate': 'common/servers/nginx/certificate-process.ts',
  service: 'service/main.ts',
  'migrate-schema': 'service/migrate.ts',
  backup: 'data/backup/main.ts',
  'backup-command': 'data/backup/commands/in-pod.ts',
  'restore-volume': 'data/backup/restore/restore-volume.ts',
  reader: 'data/reader/main.ts',
  'export-backup': 'data/table-restore/export-process.ts',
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
