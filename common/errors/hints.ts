import type { Where } from '../terminal/command.ts';

/** A suggested command that acts on an installation, and does not say which. */
const SUGGESTED =
  /npx holdfast (?=(?:backup|data|database|doctor|failover|kill|logs|migrate|passwords|pause|resume|status|switchover)\b)/g;

/** A suggested command that acts on one shard, and does not say which. */
const SUGGESTED_FOR_SHARD =
  /npx holdfast (?=(?:backup|data|failover|kill|logs|mysql|pause|resume|status|switchover|upgrade-mysql)\b)/g;

/** Points the commands that a message suggests at a shard. A shard's processes do not know theirs. */
export const withShard = (text: string, shard: number | undefined): string =>
  shard === undefined
    ? text
    : text.replaceAll(SUGGESTED_FOR_SHARD, `npx holdfast --shard ${shard} `);

/**
 * Points the commands that a message suggests at the user's installation. Code that serves both
 * platforms, such as the operator, writes them for the local one.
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
