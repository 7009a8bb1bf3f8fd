import {
  canBeCut,
  type Details,
  type Fault,
  type DashboardCommand,
  type Part,
} from '../protocol.ts';
import { all, byId, escaped, fill, sign, write } from './elements.ts';
import type { Received } from './received.ts';

const REFRESH_MS = 1000;

let shown = '';
let refreshing: ReturnType<typeof setInterval> | undefined;

interface Button {
  readonly command: DashboardCommand['do'];
  readonly part: string;
  readonly icon: string;
  readonly name: string;
  readonly how: string;
}

const button = ({ command, part, icon, name, how }: Button): string =>
  `<li><button data-do="${command}" data-part="${part}">${sign(icon)}${name}` +
  `<small>${how}</small></button></li>`;

const BUTTONS: Readonly<Record<Fault, Pick<Button, 'icon' | 'name' | 'how'>>> = {
  kill: { icon: 'dead', name: 'Kill it', how: 'kill -9' },
  freeze: { icon: 'frozen', name: 'Freeze it', how: 'kill -STOP' },
  pause: { icon: 'frozen', name: 'Pause it', how: 'with its keepalived' },
  cut: { icon: 'cut', name: 'Isolate it', how: 'network partition' },
  delete: { icon: 'dead', name: 'Delete its pod', how: 'kubectl delete pod' },
};

function buttonsFor(got: Received, chosen: Part): string {
  const part = chosen.name;
  const { faults = [] } = got.offerFor(part);
  const lasting = chosen.fault;
  if (lasting !== undefined && faults.length > 0)
    return button({ command: 'back', part, icon: 'healing', name: 'Recover it', how: lasting });
  const isPossible = (fault: Fault): boolean =>
    faults.includes(fault === 'pause' ? 'freeze' : fault) &&
    (fault !== 'pause' || (got.whole?.virtualIp !== undefined && part.startsWith('nginx'))) &&
    (fault !== 'cut' ||
      canBeCut(part) ||
      (got.hello?.where === 'kubernetes' && part.startsWith('gateway')));
  return (Object.keys(BUTTONS) as Fault[])
    .filter(isPossible)
    .map((fault) => button({ command: fault, part, ...BUTTONS[fault] }))
    .join('');
}

/** Fetches the details of a component. Resolves to the reason if there are none. */
export type Ask = (part: string) => Promise<Details | string>;

/** Opens a popover beside a component's card, with its fault buttons and details. */
export function offer(got: Received, name: string, detailsOf: Ask): void {
  if (got.part(name) === undefined) return;
  const actions = byId('actions');
  const { hint = '' } = got.offerFor(name);
  actions.innerHTML = `<h2 id="actions-title">${got.withShard(name)} <small id="actions-state"></small></h2>
    <p id="actions-problem"></p>
    <menu id="actions-menu"></menu>
    <dl id="actions-facts"></dl>
    <pre id="actions-log" tabindex="0" aria-label="Last lines of its log"></pre>
    ${hint === '' ? '' : `<p class="hint">${escaped(hint)}</p>`}`;
  shown = name;
  refreshActions(got);
  if (!actions.matches(':popover-open')) actions.showPopover();
  for (const card of all('.part')) card.toggleAttribute('data-chosen', card.id === name);
  place(actions, byId(name));
  (actions.querySelector('button') ?? actions).focus();
  clearInterval(refreshing);
  const refresh = (): void =>
    void detailsOf(name).then((details) => {
      if (shown !== name) return;
      drawDetails(details);
      place(actions, byId(name));
    });
  refresh();
  refreshing = setInterval(refresh, REFRESH_MS);
}

/** Redraws the popover, because a component's state can change while the popover is open. */
export function refreshActions(got: Received): void {
  const part = got.part(shown);
  if (shown !== '' && part === undefined) {
    // The component was removed by a scale-down, so its card is gone.
    shown = '';
    byId('actions').hidePopover();
  }
  if (part === undefined || document.getElementById('actions-menu') === null) return;
  write('actions-state', [part.role, part.state].filter(Boolean).join(', '));
  write('actions-problem', part.problem ?? '');
  fill(byId('actions-menu'), buttonsFor(got, part));
}

function drawDetails(details: Details | string): void {
  const { facts, log } =
    typeof details === 'string' ? { facts: [['', details] as const], log: [] } : details;
  const lines = facts.map(([name, value]) => `<dt>${escaped(name)}</dt><dd>${escaped(value)}</dd>`);
  fill(byId('actions-facts'), lines.join(''));
  fill(byId('actions-log'), escaped(log.join('\n')));
}

/** Positions the popover beside the card, or below if there is no room, inside the viewport. */
function place(actions: HTMLElement, card: HTMLElement): void {
  const at = card.getBoundingClientRect();
  const { width, height } = actions.getBoundingClientRect();
  const within = (value: number, size: number, room: number): number =>
    Math.max(8, Math.min(value, room - size - 8));
  const beside = at.right + 10 + width < innerWidth ? at.right + 10 : at.left - 10 - width;
  actions.style.left = `${within(beside < 8 ? at.left : beside, width, innerWidth)}px`;
  actions.style.top = `${within(beside < 8 ? at.bottom + 8 : at.top, height, innerHeight)}px`;
}

byId('actions').addEventListener('toggle', (event) => {
  if (event.newState !== 'closed') return;
  clearInterval(refreshing);
  const card = document.getElementById(shown);
  card?.removeAttribute('data-chosen');
  if (document.activeElement === document.body) card?.focus();
  shown = '';
});
