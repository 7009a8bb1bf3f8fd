import type { Sample } from '../world/traffic.ts';
import type { Headline } from '../world/words.ts';
import type { World } from '../world/world.ts';
import { refreshActions } from './actions.ts';
import { drawCards, drawHeadline, drawLog, drawVerdict, type Now } from './cards.ts';
import { all, byId } from './elements.ts';
import { drawFlows } from './flows.ts';
import { drawGateway } from './gateway.ts';
import { arrangeCards } from './layout.ts';
import { drawMigration } from './migration.ts';
import { drawShards } from './shards.ts';
import { drawTimeline } from './timeline.ts';
import { drawVirtualIp } from './virtual-ip.ts';

const REFUSAL_MS = 6000;

/** What is drawn besides the world. */
export interface Look extends Now {
  readonly isSlow: boolean;
  readonly headline: Headline;
  /** What the clients see at present; the picture may be at an earlier moment. */
  readonly live: Sample | null;
}

/** Draws the whole page as it is at one moment. */
export function draw(world: World, look: Look): void {
  document.body.classList.toggle('database-only', world.isDatabaseOnly);
  drawVerdict(world, { ...look, sample: look.live });
  drawMigration(world);
  drawShards(world);
  drawHeadline(look.headline);
  arrangeCards(world);
  drawCards(world, look);
  drawVirtualIp(world);
  drawGateway(world);
  drawFlows(world);
  drawTimeline(world);
  drawLog(world);
  refreshActions(world);
  const picture = all('.picture')[0];
  picture?.classList.toggle('untouched', world.fault === null && world.failover === null);
  picture?.classList.toggle('watched', world.faults.length === 0);
  picture?.classList.toggle('slowed', look.isSlow);
  picture?.classList.toggle('deaf', look.isUnheard);
}

/** Says for a while why something was not done; undefined: it was. */
export function refuse(why: string | undefined): void {
  const refusal = byId('refusal');
  refusal.hidden = why === undefined;
  refusal.textContent = why ?? '';
  if (why !== undefined)
    setTimeout(() => {
      refusal.hidden = true;
    }, REFUSAL_MS);
}
