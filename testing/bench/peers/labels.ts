/** The labels of the result rows of `npm run bench -- peers`. The chart looks up rows by label. */
export const LABELS = {
  stock: 'one stock server',
  group: 'Group Replication + Router',
  synced: 'holdfast, synced',
  received: 'holdfast, received',
} as const;
