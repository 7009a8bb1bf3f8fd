import type { Where } from '../terminal/command.ts';

/**
 * Matches a holdfast command that a message suggests, if the command acts on an installation but
 * has no `--target`.
 */
const SUGGESTED =
  /npx holdfast (?=(?:backup|data|database|doctor|failover|kill|logs|migrate|passwords|pause|resume|status|switchover)\b)/g;

/**
 * Matches a holdfast command that a message suggests, if the command acts on one shard but has no
 * `--shard`.
 */
const SUGGESTED_FOR_SHARD =
  /npx holdfast (?=(?:backup|data|failover|kill|logs|mysql|pause|resume|status|switchover|upgrade-mysql)\b)/g;

/**
 * Adds `--shard` to each holdfast command that a message suggests. The option must be added
 * afterward, because the process that wrote the message does not know its own shard number.
 */
export const withShard = (text: string, shard: number | undefined): string =>
  shard === undefined
    ? text
    : text.replaceAll(SUGGESTED_FOR_SHARD, `npx holdfast --shard ${shard} `);

/**
 * Adds the options that select the user's installation, such as `--target`, to the commands that a
 * message suggests. This is needed because code that runs both locally and on Kubernetes, such as
 * the operator, always suggests the local command.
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

/** Rewrites the commands that a message suggests for a user of the kubectl plugin, who has no npx. */
export const forPlugin = (text: string, namespace: string): string =>
  text
    .replaceAll(' (on Kubernetes with --target kubernetes)', '')
    .replaceAll(/npx holdfast [^\n]*?(?=npx holdfast |$)/gm, (suggestion) => {
      const rest = suggestion.slice('npx holdfast'.length).replace(' --target kubernetes', '');
      const hasNamespace = /^(?: [\w-]+)* (?:-n|--namespace) /.test(rest);
      return `kubectl holdfast${hasNamespace ? '' : ` -n ${namespace}`}${rest}`;
    });
