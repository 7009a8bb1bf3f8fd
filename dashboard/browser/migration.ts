import type { World } from '../world/world.ts';
import { byId, write } from './elements.ts';

export function drawMigration({ migration }: World): void {
  byId('migration').hidden = migration === null;
  byId('migration').classList.toggle('broken', migration?.isBroken === true);
  write('migration-summary', migration?.summary ?? '');
  write('migration-problem', migration?.problem ?? '');
}
