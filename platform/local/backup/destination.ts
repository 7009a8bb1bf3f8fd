import { lstatSync, readdirSync, renameSync, rmdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { LOST_AND_FOUND } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';

const INSIDE = '.restoring';

/** The data directory that a restore creates. */
export interface Destination {
  /** Where to restore to. It may contain the remains of a killed restore. */
  readonly partial: string;
  /** Turns the complete restore into the data directory. */
  readonly publish: () => void;
}

/**
 * An existing directory can be a mount point or a symbolic link, which no rename can replace. The
 * restore then takes place inside it.
 * @throws Problem if the directory is not empty, or cannot be read
 */
export function destinationAt(data: string): Destination {
  const names = namesIn(data);
  if (names?.some((name) => name !== INSIDE && name !== LOST_AND_FOUND) === true) {
    throw new Problem(
      `Cannot restore into ${data}: the directory is not empty. Choose a new directory ` +
        'with --data.',
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  }
  const partial = names === undefined ? `${data}.being-restored` : join(data, INSIDE);
  const publish = (): void => {
    try {
      if (names === undefined) renameSync(partial, data);
      else moveUp(partial, data);
    } catch (cause) {
      throw new Problem(
        `The restore is complete in ${partial}, but moving it to ${data} failed: ` +
          `${(cause as Error).message}. Move its contents manually.`,
        { code: 'RESTORE_FAILED', cause },
      );
    }
  };
  return { partial, publish };
}

function namesIn(data: string): readonly string[] | undefined {
  try {
    return lstatSync(data, { throwIfNoEntry: false }) && readdirSync(data);
  } catch (error) {
    throw diskProblem(error, 'Opening the data directory', data);
  }
}

/** The description moves last, because `start` refuses a directory without it. */
function moveUp(partial: string, data: string): void {
  if (readdirSync(data).some((name) => name !== INSIDE && name !== LOST_AND_FOUND))
    throw new Error('the directory is no longer empty');
  const description = basename(pathsIn(partial).description);
  const others = readdirSync(partial).filter((name) => name !== description);
  for (const name of [...others, description]) renameSync(join(partial, name), join(data, name));
  rmdirSync(partial);
}
