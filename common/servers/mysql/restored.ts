import { runOnFiles, type MemberDirectory } from './files.ts';
import { renderOptions, type UserOptions } from './options.ts';

/**
 * Reads what a restored backup has left in the data: lines for my.cnf, or the statements that set
 * the default time zone. Omits what `config` overrides.
 */
export async function restoredPart(
  directory: MemberDirectory,
  what: 'options' | 'zone',
  config: UserOptions = {},
): Promise<string> {
  const env = { OPTIONS: renderOptions(config) };
  const { lines } = await runOnFiles(directory, `restored_${what} "$OPTIONS"`, { env });
  return lines.map((line) => `${line}\n`).join('');
}
