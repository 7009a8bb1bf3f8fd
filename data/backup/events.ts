/** The stable codes of the events that the backup process records, with their meanings. */
export const BACKUP_EVENTS = {
  BACKUP_VERIFIED: 'A full backup was taken, restored and found to match the live data.',
  BACKUP_FAILED: 'A full backup failed. It is retried with exponential backoff.',
  BACKUP_RECOVERED: 'A full backup succeeded after a failure.',
  BINLOG_ARCHIVING_FAILED: 'Binary log archiving is failing or lags behind the primary.',
  BINLOG_ARCHIVING_RECOVERED: 'Binary log archiving has caught up.',
  BINLOG_ARCHIVE_GAP: 'Binary logs are missing from the archive. Their period cannot be restored.',
  BINLOG_TRANSACTIONS_DISCARDED: 'A failover discarded archived transactions. Restores skip them.',
  BACKUP_UPLOAD_FAILED: 'An upload to the backup repository failed or is stalled.',
  BACKUP_UPLOAD_RECOVERED: 'Uploads to the backup repository have resumed.',
  BACKUP_PRUNE_FAILED: 'Expired backups could not be deleted from the repository.',
  BACKUP_PRUNE_RECOVERED: 'A prune succeeded after a failure.',
  BACKUP_FORKED:
    'The installation is a copy, or its backups were removed. It has a new cluster ID.',
  BACKUP_CHECK_FAILED: 'The integrity check of the backup repository failed.',
  BACKUP_CHECK_RECOVERED: 'The backup repository passed its integrity check after a failure.',
  BACKUP_SPACE_LOW: 'A volume that backups use is nearly full. The text says what uses it.',
  BACKUP_SPACE_RECOVERED: 'That volume has enough free space again.',
  BACKUP_DISCARDED: 'The oldest full backup was deleted early, because the repository is full.',
  BACKUP_RETENTION_SHORTENED:
    'A shorter retention was set. The text says what it will delete, and when.',
} as const;

export type BackupEventCode = keyof typeof BACKUP_EVENTS;

/** The events with which each part of the backup process fails and recovers. */
export const PART_EVENTS = {
  stream: {
    failed: 'BINLOG_ARCHIVING_FAILED',
    recovered: 'BINLOG_ARCHIVING_RECOVERED',
    text: 'binary log archiving has caught up',
  },
  upload: {
    failed: 'BACKUP_UPLOAD_FAILED',
    recovered: 'BACKUP_UPLOAD_RECOVERED',
    text: 'uploads to the backup repository have resumed',
  },
  prune: {
    failed: 'BACKUP_PRUNE_FAILED',
    recovered: 'BACKUP_PRUNE_RECOVERED',
    text: 'expired backups are being deleted again',
  },
  copy: {
    failed: 'BACKUP_FAILED',
    recovered: 'BACKUP_RECOVERED',
    text: 'full backups are succeeding again',
  },
  check: {
    failed: 'BACKUP_CHECK_FAILED',
    recovered: 'BACKUP_CHECK_RECOVERED',
    text: 'the backup repository passed its integrity check',
  },
} as const;

export type Part = keyof typeof PART_EVENTS;
