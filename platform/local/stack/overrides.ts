import { changedPaths } from '../../../common/config/describe.ts';
import { ConfigError } from '../../../common/config/environment.ts';
import { loadLocalConfig, type LocalConfig } from './config.ts';

/**
 * Warns of settings whose value in a file or a variable has no effect, because of a `--set` option
 * of an earlier command.
 * @param set the `--set` options of the current command
 */
export function overrideWarnings(config: LocalConfig, set: readonly string[]): readonly string[] {
  let current: LocalConfig;
  try {
    current = loadLocalConfig({ ...config.sources, set });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return [`The settings are valid only with earlier --set options. ${error.message}`];
  }
  return changedPaths(current, config).flatMap((path) => {
    const source = current.effective.get(path)?.source ?? 'default';
    if (source === 'default' || config.effective.get(path)?.source !== '--set') return [];
    return `An earlier --set overrides ${path} in ${source}. Pass the new value with --set, or stop and start the stack.`;
  });
}
