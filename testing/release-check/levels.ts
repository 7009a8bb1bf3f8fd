/** What the rows of each level protect. Lower levels run first. */
export const LEVELS = {
  1: 'acknowledged writes and stored data',
  2: 'availability, and the results that an application sees',
  3: 'administration and tools',
} as const;
export type Level = keyof typeof LEVELS;

const DATA =
  /backup|import|migrat|operator|upgrade|rewind|mutants|drills\/sql|split-brain|sync-proxy|durability|schemas|repair|damaged|uninstall|^testing\/(shards|workloads)/;
const TOOLS = /^(cli|dashboard|packaging)\/|bench|doctor|alerts|monitoring|scale|chaos\/command/;

export function levelOfFile(file: string): Level {
  if (DATA.test(file)) return 1;
  return TOOLS.test(file) ? 3 : 2;
}
