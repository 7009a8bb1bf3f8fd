import { healthOf, isDown } from '../world/shards.ts';
import { SAYS } from '../world/words.ts';
import type { World } from '../world/world.ts';
import { byId, escaped, fill, write } from './elements.ts';

/** Draws one tile per shard if there are several shards. Clicking a tile selects its shard. */
export function drawShards({ shards, shard: selected }: World): void {
  const row = byId('shards');
  row.hidden = shards.length === 0;
  write('database', row.hidden ? 'Database' : `Shard ${selected}`);
  shards.forEach((shard, index) => {
    const tile = (row.children[index] ?? addTile(row, index)) as HTMLElement;
    const health = healthOf(shard);
    tile.dataset['health'] = isDown(shard) ? 'down' : health;
    tile.ariaPressed = String(index === selected);
    const primary = escaped(shard.whoIs('primary') ?? '–');
    fill(
      tile,
      `<b>Shard ${index}</b><span class="members">${membersOf(shard)}</span>` +
        `<span class="health">${health}</span>` +
        `<span class="leader"><small>primary </small>${primary}</span>`,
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

function membersOf(shard: World): string {
  const dots = shard.names('mysql').map((name) => {
    const { state = 'starting', role = '' } = shard.parts.get(name) ?? {};
    const label = escaped(`${name}: ${SAYS[state] || role}`);
    return `<i class="${state === 'up' ? role : state}" role="img" aria-label="${label}"></i>`;
  });
  return dots.join('');
}
