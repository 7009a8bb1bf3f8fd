import { closeSync, fsyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../../common/errors/problem.ts';
import type { Host } from '../stack/host.ts';
import { pathsIn } from '../stack/layout.ts';

/** The file that keeps a member stopped. It is outside the member's directory, whose disk may be replaced. */
export const pauseFile = (dataDir: string, member: string): string =>
  `${pathsIn(dataDir).process(member)}.paused`;

/** Drains and stops a member. The supervisor does not start it while its file exists. */
export async function pauseMember({ dataDir, supervisor }: Host, member: string): Promise<void> {
  const spec = supervisor.specs.find(({ name }) => name === member);
  if (spec === undefined) throw new RangeError(`There is no member ${member}.`);
  const file = pauseFile(dataDir, member);
  try {
    writeFileSync(file, '', { flush: true });
    const directory = openSync(dataDir, 'r');
    fsyncSync(directory);
    closeSync(directory);
  } catch (error) {
    throw diskProblem(error, `Pausing ${member}`, file);
  }
  await supervisor.replace(spec);
}

/** Lets the supervisor start a member again. Works while the stack is still starting, too. */
export function resumeMember(dataDir: string, member: string): void {
  const file = pauseFile(dataDir, member);
  try {
    rmSync(file, { force: true });
  } catch (error) {
    throw diskProblem(error, `Resuming ${member}`, file);
  }
}
