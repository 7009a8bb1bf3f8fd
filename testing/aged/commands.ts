/** The commands that only read an installation, and whose work can depend on its age. */
export const READING_COMMANDS: readonly (readonly string[])[] = [
  ['status'],
  ['status', '--json'],
  ['doctor'],
  ['events'],
  ['events', '--json'],
  ['sessions'],
  ['logs', 'operator'],
  ['logs', 'operator', '--since', '1h'],
  ['config'],
  ['database', 'list'],
  ['database', 'url', 'shop'],
  ['account', 'list'],
  ['backup', 'list'],
  ['backup', 'list', '--json'],
  ['backup', 'changes', '--from', new Date(Date.now() - 3_600_000).toISOString()],
  ['mysql', '-e', 'SELECT 1'],
];
