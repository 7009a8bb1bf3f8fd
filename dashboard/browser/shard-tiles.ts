import { byId, escaped, fill, write } from './elements.ts';
import type { Received } from './received.ts';

/** Draws one tile per shard if there are several shards. Clicking a tile selects its shard. */
export function drawShards({ whole, selected }: Received): void {
  const row = byId('shards');
  row.hidden = whole?.shards === undefined;
  write('database', row.hidden ? 'Database' : `Shard ${selected}`);
  whole?.shards?.forEach(({ level, situation, primary, members }, index) => {
    const tile = (row.children[index] ?? addTile(row, index)) as HTMLElement;
    tile.dataset['level'] = level;
    tile.ariaPressed = String(index === selected);
    const dots = members.map(
      ({ name, role }) =>
        `<i class="${escaped(role)}" role="img" aria-label="${escaped(`${name}: ${role}`)}"></i>`,
    );
    fill(
      tile,
      `<b>Shard ${index}</b><span class="members">${dots.join('')}</span>` +
        `<span class="health">${escaped(level === 'critical' ? (situation ?? level) : level)}</span>` +
        `<span class="leader"><small>primary </small>${escaped(primary ?? '–')}</span>`,
    );
  });
}

function addTile(row: HTMLElement, shard: number): HTMLElement {
  const tile = document.createElement('button');
  tile.className = 'shard';
  tile.dataset['shard'] = String(shard);
  row.append(tile);
  return tile;
}
