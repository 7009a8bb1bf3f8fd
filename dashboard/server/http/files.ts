import { readdirSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

/** A static file, ready to be sent to the browser. */
export interface ServedFile {
  readonly type: string;
  /** Compressed by gzip. */
  readonly body: Buffer;
}

const ROOT = join(import.meta.dirname, '../..');

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  ts: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
};

/**
 * Strips TypeScript types, and suppresses Node's ExperimentalWarning, which users cannot act on.
 */
function withoutTypes(text: string): string {
  const warn: unknown = Reflect.get(process, 'emitWarning');
  Reflect.set(process, 'emitWarning', () => undefined);
  try {
    return stripTypeScriptTypes(text);
  } finally {
    Reflect.set(process, 'emitWarning', warn);
  }
}

/**
 * Returns all static files by URL path. There is no build step: types are stripped from the
 * TypeScript files, which keep their names and line numbers.
 */
export function servedFiles(): ReadonlyMap<string, ServedFile> {
  const namesIn = (directory: string): readonly string[] =>
    readdirSync(join(ROOT, directory))
      .filter((name) => /^[a-z-]+\.(html|css|svg|ts)$/.test(name))
      .map((name) => `${directory}/${name}`);
  return new Map(
    [...namesIn('browser'), 'protocol.ts', 'words.ts'].map((name) => {
      const extension = name.slice(name.lastIndexOf('.') + 1);
      const text = readFileSync(join(ROOT, name), 'utf8');
      const body = extension === 'ts' ? withoutTypes(text) : text;
      const file = { type: TYPES[extension] ?? '', body: gzipSync(body, { level: 9 }) };
      return [name === 'browser/index.html' ? '/' : `/${name}`, file] as const;
    }),
  );
}
