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
  BACKUP_CHECK_FAILED: 'The integrity check of the backup repository failed.',
  BACKUP_CHECK_RECOVERED: 'The backup repository passed its integrity check after a failure.',
  BACKUP_SPACE_LOW: 'A volume that backups use is nearly full. The text says what uses it.',
  BACKUP_SPACE_RECOVERED: 'That volume has enough free space again.',
  BACKUP_DISCARDED: 'The oldest full backup was deleted early, because the repository is full.',
} as const;

export type BackupEventCode = keyof typeof BACKUP_EVENTS;
