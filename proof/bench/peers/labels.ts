/** The names of the rows of `holdfast bench peers`, by which the chart finds them. */
export const LABELS = {
  stock: 'one stock server',
  group: 'Group Replication + Router',
  synced: 'holdfast, synced',
  received: 'holdfast, received',
} as const;
