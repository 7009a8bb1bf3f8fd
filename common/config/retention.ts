/** The backups' retention unless the settings choose another, and that of a catalog that records none. */
export const DEFAULT_RETENTION = { days: 7, weeks: 4 } as const;
