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

/** The data that is needed to draw a frame, in addition to the `World` view model. */
export interface Look extends Now {
  readonly isSlow: boolean;
  readonly headline: Headline;
  /** The test clients' current traffic, even while the diagram shows an earlier time. */
  readonly live: Sample | null;
}

/** Draws one frame of the whole dashboard. */
export function draw(world: World, frame: Look): void {
  document.body.classList.toggle('database-only', world.isDatabaseOnly);
  document.body.classList.toggle('unmeasured', world.isUnmeasured);
  drawVerdict(world, { ...frame, sample: frame.live });
  drawMigration(world);
  drawShards(world);
  drawHeadline(frame.headline);
  arrangeCards(world);
  drawCards(world, frame);
  drawVirtualIp(world);
  drawGateway(world);
  drawFlows(world);
  drawTimeline(world);
  drawLog(world);
  refreshActions(world);
  const picture = all('.picture')[0];
  picture?.classList.toggle('untouched', world.fault === null && world.failover === null);
  picture?.classList.toggle('watched', world.faults.length === 0);
  picture?.classList.toggle('slowed', frame.isSlow);
  picture?.classList.toggle('deaf', frame.isUnheard);
}

/** Shows for a few seconds why a command was refused. `undefined` hides the message. */
export function refuse(why: string | undefined): void {
  const refusal = byId('refusal');
  refusal.hidden = why === undefined;
  refusal.textContent = why ?? '';
  if (why !== undefined)
    setTimeout(() => {
      refusal.hidden = true;
    }, REFUSAL_MS);
}
