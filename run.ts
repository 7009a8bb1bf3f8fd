/*
 * The entry point of every container: `node run.ts PROGRAM [ARGUMENT…]`. Manifests name a program
 * instead of its source file, so that files can move between releases.
 */

import { isProgram, PROGRAMS } from './common/deployment/programs.ts';

// Removing the name leaves the program with its own arguments.
const [name = ''] = process.argv.splice(2, 1);
if (isProgram(name)) {
  await import(`./${PROGRAMS[name]}`);
} else {
  process.stderr.write(
    `This image has no program "${name}". Use manifests and an image of the same release. ` +
      `The programs are: ${Object.keys(PROGRAMS).join(', ')}.\n`,
  );
  process.exitCode = 2;
}
