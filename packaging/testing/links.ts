import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import Slugger from 'github-slugger';
import { marked, type Token, type Tokens } from 'marked';

const read = (root: string, file: string): string => readFileSync(join(root, file), 'utf8');

function tokensOf(markdown: string): readonly Token[] {
  const tokens: Token[] = [];
  void marked.walkTokens(marked.lexer(markdown), (token) => void tokens.push(token));
  return tokens;
}

const plainText = (token: Token): string =>
  'tokens' in token ? (token.tokens ?? []).map(plainText).join('') : (token as Tokens.Text).text;

/** The anchors that GitHub gives a document. */
function anchorsOf(markdown: string): readonly string[] {
  const slugger = new Slugger();
  const headings = tokensOf(markdown).filter(({ type }) => type === 'heading');
  const explicit = [...markdown.matchAll(/<a (?:id|name)="([^"]+)"/g)].map(([, id = '']) => id);
  return [...headings.map((heading) => slugger.slug(plainText(heading))), ...explicit];
}

/** Links to files and headings that do not exist. Links to other sites are not checked. */
export function brokenLinks(root: string, file: string, markdown: string): readonly string[] {
  const isBroken = (href: string): boolean => {
    const [path = '', anchor] = decodeURI(href).split('#');
    const target = path === '' ? file : join(path.startsWith('/') ? '.' : dirname(file), path);
    if (!existsSync(join(root, target))) return true;
    if (anchor === undefined || !target.endsWith('.md')) return false;
    return !anchorsOf(path === '' ? markdown : read(root, target)).includes(anchor);
  };
  return tokensOf(markdown)
    .filter(({ type }) => type === 'link' || type === 'image')
    .map((token) => (token as Tokens.Link).href)
    .filter((href) => !/^[a-z]+:/.test(href) && isBroken(href));
}

/** The broken links of Markdown files below `root`, each as `file: link`. */
export const brokenLinksIn = (root: string, files: readonly string[]): readonly string[] =>
  files.flatMap((file) =>
    brokenLinks(root, file, read(root, file)).map((href) => `${file}: ${href}`),
  );
