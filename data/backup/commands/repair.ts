import { EXIT, print } from '../../../common/terminal/command.ts';
import type { Repository } from '../repository/repository.ts';

/** Implements `holdfast backup repair`. */
export async function repair(repository: Repository): Promise<number> {
  print(`Rebuilding the index of ${repository.location}`);
  await repository.rebuildIndex();
  print('The index lists all data that the repository has.');
  return EXIT.ok;
}
