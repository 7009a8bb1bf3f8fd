import { refreshActions } from './actions.ts';
import { drawCards } from './cards.ts';
import { drawClients } from './clients.ts';
import { byId, write } from './elements.ts';
import { drawFlows } from './flows.ts';
import { drawGateway } from './gateway.ts';
import { arrangeCards } from './layout.ts';
import type { Received } from './received.ts';
import { drawReplicas } from './replicas.ts';
import { drawShards } from './shard-tiles.ts';
import { drawStatus } from './status.ts';
import { drawTimeline } from './timeline.ts';
import type { Sample } from './traffic.ts';
import { drawVirtualIp } from './virtual-ip.ts';

const REFUSAL_MS = 6000;

/** What a frame needs besides the server's events. */
interface Frame {
  /** The time by the server's clock. */
  readonly now: number;
  /** The test clients' traffic, or null if it is unknown. */
  readonly sample: Sample | null;
  /** When the event stream went silent, or null while it is connected. */
  readonly deafSince: number | null;
}

function keyCommand({ hello }: Received): string {
  const target = hello?.where === 'kubernetes' ? ' --target kubernetes' : '';
  const mode = hello?.mode === 'read-only' ? ' --read-only' : '';
  return `npx holdfast${target} dashboard${mode}`;
}

/** Draws one frame of the whole dashboard. */
export function draw(got: Received, { now, sample, deafSince }: Frame): void {
  const { classList, dataset } = document.body;
  const { mode = '', hasKey = false, caption = '' } = got.hello ?? {};
  if (dataset['mode'] !== mode) dataset['mode'] = mode;
  classList.toggle('no-key', !hasKey);
  classList.toggle('watched', !got.mayAct);
  classList.toggle('database-only', got.isDatabaseOnly);
  classList.toggle('unmeasured', got.isUnmeasured);
  classList.toggle('no-state', deafSince !== null || got.parts.length === 0);
  write('caption', caption);
  write('key-command', mode === '' ? 'the drill or the replay' : keyCommand(got));
  drawStatus(got, deafSince);
  drawClients(got, now, sample);
  drawShards(got);
  arrangeCards(got);
  drawCards(got);
  drawReplicas(got);
  drawVirtualIp(got);
  drawGateway(got);
  drawFlows(got, sample);
  drawTimeline(got);
  refreshActions(got);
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
