import type { Where } from '../terminal/command.ts';

/** Matches a suggested command that acts on an installation but has no `--target`. */
const SUGGESTED =
  /npx holdfast (?=(?:backup|data|database|doctor|failover|kill|logs|migrate|passwords|pause|resume|status|switchover)\b)/g;

/** Matches a suggested command that acts on one shard but has no `--shard`. */
const SUGGESTED_FOR_SHARD =
  /npx holdfast (?=(?:backup|data|failover|kill|logs|mysql|pause|resume|status|switchover|upgrade-mysql)\b)/g;

/**
 * Adds `--shard` to the commands that a message suggests. The processes that write the messages do
 * not know their shard number.
 */
export const withShard = (text: string, shard: number | undefined): string =>
  shard === undefined
    ? text
    : text.replaceAll(SUGGESTED_FOR_SHARD, `npx holdfast --shard ${shard} `);

/**
 * Adds the user's target options to the commands that a message suggests. Code that runs on both
 * platforms, such as the operator, always suggests the local form.
 */
export const withTarget = (
  text: string,
  { target, namespace, shard }: Omit<Where, 'data'>,
): string =>
  target === 'kubernetes'
    ? text
        .replaceAll(SUGGESTED, () => `npx holdfast --target kubernetes -n ${namespace} `)
        .replaceAll(' (on Kubernetes with --target kubernetes)', '')
    : withShard(text, shard);
