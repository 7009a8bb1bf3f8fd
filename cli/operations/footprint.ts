import type { Where } from '../../common/terminal/command.ts';

/** `holdfast footprint`, on the platform of `--target`. */
export async function footprint(options: Where & { readonly seconds: number }): Promise<number> {
  const platform = await (options.target === 'kubernetes'
    ? import('../../platform/kubernetes/footprint.ts')
    : import('../../platform/local/commands/footprint.ts'));
  return await platform.footprint(options);
}
