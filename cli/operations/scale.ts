import {
  COUNT_PATHS,
  parseCounts,
  TIERS,
  type Counts,
  type WantedCounts,
} from '../../common/config/sections/counts.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { stackAt } from './running-stack.ts';

/** Omits the empty tiers. A database-only installation may have no others. */
const countsText = (counts: WantedCounts): string =>
  [...TIERS, 'shards' as const]
    .filter((tier) => (counts[tier] ?? 0) > 0)
    .map((tier) => `${tier}=${counts[tier]}`)
    .join(' ') || 'reader=0';

/** Formats the number of processes per tier as lines of holdfast.yaml. */
function settingLines(counts: Partial<Counts>): readonly string[] {
  const settings = TIERS.filter((tier) => counts[tier] !== undefined).map((tier) => {
    const [section = '', key = ''] = COUNT_PATHS[tier].split('.');
    return { section, line: `  ${key}: ${counts[tier]}` };
  });
  return [...Map.groupBy(settings, ({ section }) => section)].flatMap(([section, own]) => [
    `${section}:`,
    ...own.map(({ line }) => line),
  ]);
}

/**
 * `holdfast scale`: changes the number of processes per tier, or adds shards. Without arguments, it
 * prints the current numbers.
 */
export async function scale(
  where: Where & { readonly json?: boolean },
  words: readonly string[],
): Promise<number> {
  const wanted = parseCounts(words, where.target);
  const { shards = 1, ...tiers } = wanted;
  const stack = await stackAt(where);
  const isChange = Object.keys(wanted).length > 0;
  const isJson = where.json === true;
  if (isChange)
    await stack.scale(wanted, isJson ? (step) => process.stderr.write(`${step}\n`) : print);
  const counts = await stack.counts();
  print(isJson ? JSON.stringify(counts, undefined, 2) : countsText(counts));
  if (Object.keys(tiers).length > 0 && !isJson) {
    const file = where.target === 'local' ? 'holdfast.yaml' : 'holdfast.yaml or the Helm values';
    print(`\nThese counts apply until their settings change. To record them in ${file}:\n`);
    if (where.target === 'local')
      print(
        '  # Shares all settings of the file, also its backup repository.\n  platforms: [local, kubernetes]',
      );
    for (const line of settingLines(tiers)) print(`  ${line}`);
  }
  if (shards > 1 && where.target === 'kubernetes' && !isJson)
    print(
      `\nBefore you generate manifests again, add this to holdfast.yaml:\n\n  mysql:\n    shards: ${shards}`,
    );
  return EXIT.ok;
}
