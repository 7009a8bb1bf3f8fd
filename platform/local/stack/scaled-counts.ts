import { readFileSync, rmSync } from 'node:fs';
import { ConfigError } from '../../../common/config/environment.ts';
import { violations } from '../../../common/config/rules.ts';
import {
  COUNT_PATHS,
  TIERS,
  type Counts,
  type Tier,
} from '../../../common/config/sections/counts.ts';
import { isTree, setAt, valueAt } from '../../../common/config/tree.ts';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import type { LocalConfig } from './config.ts';
import { pathsIn } from './layout.ts';

/*
 * `scale.json` in the data directory stores the process counts that `holdfast scale` has set. With
 * each count, it stores the value that the matching setting, such as `web.replicas`, had at that
 * time. A stored count applies until that setting changes.
 */

const SOURCE = 'holdfast scale';

/** Returns the configuration with different process counts, without validating them. */
export function withCounts(config: LocalConfig, counts: Partial<Counts>): LocalConfig {
  const settings = structuredClone(config.settings);
  const effective = new Map(config.effective);
  for (const tier of TIERS) {
    const value = counts[tier];
    if (value === undefined || value === config.counts[tier]) continue;
    setAt(settings, COUNT_PATHS[tier], value);
    effective.set(COUNT_PATHS[tier], { value, source: SOURCE });
  }
  return { ...config, settings, effective, counts: { ...config.counts, ...counts } };
}

/**
 * Validates the configuration, and returns it unchanged.
 * @throws ConfigError when the process counts are out of range, or conflict with other settings
 */
export function validated(config: LocalConfig): LocalConfig {
  const problems = violations(config.settings, 'local').map(
    ([path, reason]) => `${path} (${config.effective.get(path)?.source ?? 'default'}): ${reason}`,
  );
  if (problems.length > 0) throw new ConfigError(problems);
  return config;
}

function readStored(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8').trim());
  } catch (cause) {
    if (['ENOENT', 'ENOTDIR'].includes((cause as NodeJS.ErrnoException).code ?? '')) return {};
    if (cause instanceof SyntaxError) return undefined;
    throw diskProblem(cause, 'Reading the process counts', path);
  }
}

/**
 * Applies the process counts that `holdfast scale` saved in `scale.json`, except where the
 * corresponding setting was edited since.
 * @throws Problem if the file is corrupt; ConfigError if a count conflicts with the settings
 */
export function withScaledCounts(config: LocalConfig, dataDir: string): LocalConfig {
  const { scale: path } = pathsIn(dataDir);
  const stored = readStored(path);
  const corrupt = (): Problem =>
    new Problem(`${path} is corrupt. Delete it to return to the counts of the settings.`, {
      code: 'INVALID_DATA_DIRECTORY',
    });
  if (!isTree(stored)) throw corrupt();
  const counts: Partial<Record<Tier, number>> = {};
  for (const tier of TIERS) {
    if (valueAt(stored, `${tier}.setting`) !== config.configuredCounts[tier]) continue;
    const count = valueAt(stored, `${tier}.count`);
    if (typeof count !== 'number' || !Number.isInteger(count)) throw corrupt();
    counts[tier] = count;
  }
  return validated(withCounts(config, counts));
}

/**
 * Rewrites `scale.json` with only those process counts that differ from the settings.
 * @throws Problem if the file cannot be written
 */
export function storeCounts(config: LocalConfig, dataDir: string): void {
  const { counts, configuredCounts, settings } = config;
  const { scale: path } = pathsIn(dataDir);
  // Keep the API's stored counts while it is disabled, so that they apply when it is re-enabled.
  const stored = settings.databaseOnly ? readStored(path) : undefined;
  const entries = [
    ...Object.entries(isTree(stored) ? stored : {}).filter(([tier]) => tier !== 'reader'),
    ...TIERS.filter((tier) => counts[tier] !== configuredCounts[tier]).map(
      (tier) => [tier, { count: counts[tier], setting: configuredCounts[tier] }] as const,
    ),
  ];
  try {
    if (entries.length === 0) return rmSync(path, { force: true });
    writeJson(path, Object.fromEntries(entries));
  } catch (error) {
    throw diskProblem(error, 'Saving the process counts', dataDir);
  }
}
