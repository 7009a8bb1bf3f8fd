const BLOCK = /^<!-- measured(.*?) -->$[^]*?^<!-- \/measured -->$/gm;

/** Replaces the text between each `<!-- measured ARGUMENTS -->` and `<!-- /measured -->`. */
export function withBlocks(document: string, render: (args: readonly string[]) => string): string {
  if (document.search(BLOCK) < 0)
    throw new Error(
      'The lines <!-- measured --> and <!-- /measured --> are missing. Restore them.',
    );
  return document.replaceAll(
    BLOCK,
    (_, args: string) =>
      `<!-- measured${args} -->\n\n${render(args.split(' ').slice(1))}\n<!-- /measured -->`,
  );
}

/** Formats a Markdown table. The first row has the headings. */
export const markdown = ([heads = [], ...rows]: readonly (readonly string[])[]): string =>
  [heads, heads.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
