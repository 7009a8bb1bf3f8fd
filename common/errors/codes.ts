/**
 * The stable codes of command-line errors. A code is never renamed or given another meaning;
 * messages may change. docs/reference/cli.md is generated from this table.
 */
export const ERROR_CODES = {
  FAILED: {
    description: 'The operation failed, and no more specific code applies.',
    remedy: 'Apply the remedy that is printed above the error code.',
  },
  INTERNAL_ERROR: {
    description: 'An unexpected error. The output includes a stack trace.',
    remedy: 'Report a bug, with the stack trace and the output of `holdfast --version`.',
  },
  INVALID_ARGUMENT: {
    description: 'A command, option or argument is unknown, missing or invalid.',
    remedy: 'Run the command with `--help`.',
  },
  INVALID_CONFIG: {
    description: 'A setting is missing or invalid.',
    remedy: 'Correct the invalid settings. `holdfast config` validates them.',
  },
  CONFIRMATION_REQUIRED: {
    description: 'The command needs confirmation, and standard input is not a terminal.',
    remedy: 'Run it in a terminal, or add `--yes`.',
  },
  NOT_RUNNING: {
    description: 'The command needs a running installation.',
    remedy: 'Run `holdfast start`, or check `--data`, `--target` and `--namespace`.',
  },
  ALREADY_RUNNING: {
    description: 'Another holdfast process is using the data directory.',
    remedy: 'Run `holdfast stop`, or choose another directory with `--data`.',
  },
  PORT_IN_USE: {
    description: 'Another program is listening on a port that holdfast needs.',
    remedy: 'Stop the program that uses the port, or set `local.port` and `local.basePort`.',
  },
  DISK_FULL: {
    description: 'There is not enough disk space or quota.',
    remedy: 'Free disk space and retry.',
  },
  FILE_ACCESS: {
    description: 'A file or directory is missing, or cannot be read or written.',
    remedy: 'Check the path, its owner and its permissions.',
  },
  INVALID_DATA_DIRECTORY: {
    description: 'The data directory is incomplete, corrupt, or contains unrelated files.',
    remedy: 'Check `--data`. Restore the missing or corrupt files, or use a new directory.',
  },
  PROGRAM_MISSING: {
    description: 'A required program, such as mysqld, restic or kubectl, cannot be run.',
    remedy: 'Install the program and add it to `PATH`.',
  },
  DOWNLOAD_FAILED: {
    description: 'A required program could not be downloaded or unpacked.',
    remedy: 'Check the network and proxy settings, or install the program manually.',
  },
  UPGRADE_BLOCKED: {
    description:
      'A check before a [MySQL upgrade](../guides/maintenance.md#upgrade-mysql) has failed.',
    remedy: 'Correct what the message lists. `holdfast upgrade-mysql --check` repeats the checks.',
  },
  UNSUPPORTED_VERSION: {
    description: 'The version of a program or of the stored data is not supported.',
    remedy: 'Install a [supported version](supported-versions.md) that matches the stored data.',
  },
  UNSUPPORTED_PLATFORM: {
    description: 'The feature is not available on this operating system or target.',
    remedy: 'Omit the unsupported option, or run the command on a supported platform.',
  },
  START_FAILED: {
    description: 'A server failed to initialize or to start.',
    remedy: 'Read its log with `holdfast logs NAME`.',
  },
  STOP_FAILED: {
    description: 'A process did not stop.',
    remedy: 'Read the log of the process, and stop it manually with `kill`.',
  },
  NO_PRIMARY: {
    description: 'No MySQL member is currently the primary.',
    remedy: 'Retry after the failover. `holdfast status` shows what prevents one.',
  },
  UNAVAILABLE: {
    description: 'A component, such as the operator or the backup process, did not respond.',
    remedy: 'Retry. If the error persists, check `holdfast status` and the log of the component.',
  },
  TIMEOUT: {
    description: 'A step, such as a restart or a switchover, did not finish in time.',
    remedy: 'Check `holdfast status`, then run the command again.',
  },
  OPERATION_REFUSED: {
    description: 'The request is unsafe or impossible in the current state of the cluster.',
    remedy:
      'Check `holdfast status`, and retry when the cluster is healthy and no operation is running.',
  },
  KUBECTL_FAILED: {
    description: 'A request to Kubernetes failed, or no cluster is configured.',
    remedy: 'Check the kubectl context, the namespace and your RBAC permissions.',
  },
  PASSWORD_ROTATION_FAILED: {
    description: 'A password rotation could not start or did not finish.',
    remedy: 'When all members are healthy, run `holdfast passwords change` again.',
  },
  ACCOUNT_EXISTS: {
    description: 'The user name belongs to an account that is not the owner of this database.',
    remedy: 'Choose another user name with `--user`.',
  },
  ACCOUNT_NOT_FOUND: {
    description: 'No MySQL account has this user name and the host `%`.',
    remedy: '`holdfast database list` shows the accounts.',
  },
  PASSWORD_NOT_STORED: {
    description: 'holdfast has no valid password for this database.',
    remedy: 'Check the name. `holdfast database create NAME` adds a password and keeps the data.',
  },
  SECRET_EXISTS: {
    description: 'An unrelated Kubernetes Secret has the name that a database needs.',
    remedy: 'Choose another database name, or delete that Secret if it is unused.',
  },
  PASSWORD_ROTATION_REFUSED: {
    description:
      "An application's account is locked, already has two passwords, or has sessions with the old one.",
    remedy: 'Unlock it, or finish its [rotation](../guides/databases.md#rotate-a-password).',
  },
  DATABASE_COMMAND_FAILED: {
    description:
      'A statement of `holdfast database`, or the creation of a declared database, failed.',
    remedy: 'Fix the reported cause, then run the command again.',
  },
  BACKUP_NOT_CONFIGURED: {
    description: 'Backups are off, or no repository is known.',
    remedy:
      'Turn `backup.enabled` on, or set `backup.repository`, as described in [Backups](../guides/backup.md).',
  },
  BACKUP_PASSWORD_INVALID: {
    description: 'The password of the backup repository is missing or wrong.',
    remedy: 'Set `BACKUP_PASSWORD` to the password that the repository was created with.',
  },
  BACKUP_REPOSITORY_UNAVAILABLE: {
    description: 'The backup repository cannot be opened, read or written.',
    remedy: 'Check its location, the credentials and the network.',
  },
  BACKUP_REPOSITORY_LOCKED: {
    description: 'Another process holds a lock on the backup repository.',
    remedy: 'Retry when that process has finished.',
  },
  BACKUP_CORRUPT: {
    description: 'A backup or an archived binary log is corrupt or incomplete.',
    remedy: 'Take a new full backup. To restore, choose an earlier point in time.',
  },
  BACKUP_NOT_FOUND: {
    description: 'The repository has no backup of the requested cluster, time or transaction.',
    remedy: '`holdfast backup list` shows what can be restored.',
  },
  BACKUP_FAILED: {
    description: 'A full backup could not be taken or verified.',
    remedy: 'Check `holdfast logs backup`, then run `holdfast backup` again.',
  },
  RESTORE_FAILED: {
    description: 'A restore did not finish. The repository is unchanged.',
    remedy: 'Fix the reported cause, then restore again.',
  },
  IMPORT_REFUSED: {
    description: 'The dump cannot be imported safely, or conflicts with existing data.',
    remedy:
      'Correct the reported line of the dump, and validate it with `holdfast import --check`.',
  },
  IMPORT_FAILED: {
    description: 'An import was interrupted, or MySQL rejected one of its statements.',
    remedy: 'Fix the reported cause, then run `holdfast import` again.',
  },
  MIGRATION_REFUSED: {
    description: 'A step of `holdfast migrate` is not safe now. Nothing was changed.',
    remedy: 'Apply the reported remedies, then run the command again.',
  },
  MIGRATION_BROKEN: {
    description: 'A migration has stopped, because a change cannot be applied exactly.',
    remedy: 'Fix the reported cause, run `holdfast migrate cancel`, and start again.',
  },
} as const satisfies Record<string, { readonly description: string; readonly remedy: string }>;

export type ErrorCode = keyof typeof ERROR_CODES;

export interface CodedErrorOptions extends ErrorOptions {
  readonly code?: ErrorCode;
}
