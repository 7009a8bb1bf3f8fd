import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { Launch } from '../../drills/gateway/child.ts';
import { installed, JAVAC, MAVEN_DEPENDENCY_PLUGIN } from '../../drills/gateway/toolchains.ts';
import { sourceOf } from './application.ts';
import type { Context } from './row.ts';

const MAVEN_COPY = `${MAVEN_DEPENDENCY_PLUGIN}:copy-dependencies`;

/**
 * Compiles a Java test application, and returns the command that runs it.
 * @param name a directory in `applications/` with `pom.xml` and `App.java`
 * @param options for the Java virtual machine
 */
export async function buildJava(
  context: Context,
  title: string,
  name: string,
  ...options: readonly string[]
): Promise<Launch> {
  const sources = [`${name}/pom.xml`, `${name}/App.java`].map(sourceOf);
  const directory = await installed(context, {
    title,
    commands: [
      ['cp', ...sources, '.'],
      ['mvn', '--batch-mode', MAVEN_COPY, '-DoutputDirectory=.'],
      [...JAVAC, '-cp', '*', 'App.java'],
    ],
    inputs: sources.map((path) => readFileSync(path, 'utf8')).join(''),
  });
  const classPath = [directory, join(directory, '*'), sourceOf(name)].join(delimiter);
  return { argv: ['java', '-XX:TieredStopAtLevel=1', ...options, '-cp', classPath, 'App'] };
}
