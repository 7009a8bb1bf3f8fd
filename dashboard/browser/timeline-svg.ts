import { isOfShard } from '../protocol.ts';
import { clock, number, span } from '../words.ts';
import { escaped } from './elements.ts';
import type { Sample } from './traffic.ts';

/* Renders the timeline as SVG. */

/** The width of a column and of a letter, in pixels. */
const COLUMN = 5;
const LETTER = 7.5;
/** The height of a member's row, in pixels. */
const ROW = 16;
/** The height of the charts below the members' rows, in pixels. */
const LANES_HEIGHT = { clients: 138, gateway: 106, none: 0 } as const;

/** An event marker on the timeline. */
export interface Mark {
  /** A `move` marker means that the virtual IP has moved to another node. */
  readonly kind: 'fault' | 'move';
  readonly text: string;
}

/** The data of one timeline column, which represents one point in time. */
export interface Column extends Sample {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly marks: readonly Mark[];
  /**
   * What the timeline shows for each component, by name: the role of a healthy component, or the
   * level of any other. The value is `holder` for the nginx that holds the virtual IP.
   */
  readonly rails: Readonly<Record<string, string>>;
  /** Whether traffic data is missing for this time. */
  readonly isBlank: boolean;
  /** The cumulative number of failed requests. */
  readonly failed: number;
  /**
   * The number of client connections to the gateway. `waiting` is the number of sessions that wait
   * for a member.
   */
  readonly connections: number;
  readonly waiting: number;
}

export const railOf = (name: string, shard = 0): string =>
  shard > 0 && isOfShard(name) ? `${shard}/${name}` : name;

/** The layout options of a timeline. */
export interface Frame {
  /** The components that get a row in the timeline. */
  readonly names: readonly string[];
  /** The shard of the members in `names`. Omitted if there is only one shard. */
  readonly shard?: number | undefined;
  /**
   * The source of the charted metrics. The test clients are preferred to the gateway. The value is
   * `none` if neither is available.
   */
  readonly lanes: 'clients' | 'gateway' | 'none';
  /** The width in pixels. */
  readonly width: number;
  /** The interval between ticks on the time axis. */
  readonly tickMs: number;
}

/** The left and right edges of the plot in pixels. The margins hold labels and current values. */
const edgesOf = (width: number): readonly [left: number, right: number] =>
  width < 500 ? [0, width - 54] : [104, width - 62];

/** How many columns a timeline has room for. */
export function roomIn(width: number): number {
  const [left, right] = edgesOf(width);
  return Math.floor((right - left) / COLUMN);
}

/** The height in pixels of a timeline with one row for each of `names`. */
export const heightFor = ({ names, lanes }: Pick<Frame, 'names' | 'lanes'>): number =>
  46 + LANES_HEIGHT[lanes] + names.length * ROW;

/** Draws the last columns for which there is room. */
export function timelineSvg(columns: readonly Column[], frame: Frame): string {
  const shown = columns.slice(-roomIn(frame.width));
  if (shown.length === 0) return '';
  const [left, right] = edgesOf(frame.width);
  const top = 30 + frame.names.length * ROW;
  const x = (index: number): number => right - (shown.length - 1 - index) * COLUMN;
  const sheet: Sheet = {
    drawing: new Drawing(),
    frame,
    shown,
    left,
    right,
    top,
    bottom: top + LANES_HEIGHT[frame.lanes],
    x,
  };
  drawGround(sheet);
  drawAxis(sheet);
  drawRails(sheet);
  drawLanes(sheet);
  if (frame.lanes === 'clients') drawSlowest(sheet);
  drawMarks(sheet);
  return sheet.drawing.html;
}

interface Label {
  readonly text: string;
  readonly name?: string;
  readonly anchor?: 'start' | 'middle' | 'end';
}

/** Truncates text with an ellipsis to fit into `room` pixels. */
function shortened(text: string, room: number): string {
  const most = Math.floor(room / LETTER);
  return text.length <= most ? text : `${text.slice(0, Math.max(0, most - 1))}…`;
}

/** Collects SVG elements, and omits labels that would overlap those of newer events. */
class Drawing {
  readonly #out: string[] = [];
  readonly #taken: { readonly y: number; readonly from: number; readonly to: number }[] = [];

  path(name: string, d: string): void {
    this.#out.push(`<path class="${name}" d="${d}"/>`);
  }

  label(x: number, y: number, { text, name = '', anchor = 'start' }: Label): void {
    const attributes = `x="${x}" y="${y}" class="${name}" text-anchor="${anchor}"`;
    this.#out.push(`<text ${attributes}>${escaped(text)}</text>`);
  }

  labelIfFree(x: number, y: number, label: Label): void {
    const width = label.text.length * LETTER;
    const from = x - width * { start: 0, middle: 0.5, end: 1 }[label.anchor ?? 'start'];
    const isTaken = this.#taken.some(
      (one) => one.y === y && from < one.to && from + width > one.from,
    );
    if (isTaken) return;
    this.#taken.push({ y, from, to: from + width });
    this.label(x, y, label);
  }

  get html(): string {
    return this.#out.join('');
  }
}

/** The context that all drawing functions share. */
interface Sheet {
  readonly drawing: Drawing;
  readonly frame: Frame;
  readonly shown: readonly Column[];
  readonly left: number;
  readonly right: number;
  /**
   * The y position where the component rows end and the charts begin. The charts end at `bottom`.
   */
  readonly top: number;
  readonly bottom: number;
  /** Returns the x position of a column. */
  readonly x: (index: number) => number;
}

/** Groups consecutive columns for which `of` returns the same value. */
function stretches<T>(
  shown: readonly Column[],
  of: (column: Column) => T,
): readonly { readonly value: T; readonly from: number; readonly to: number }[] {
  const found: { value: T; from: number; to: number }[] = [];
  shown.forEach((column, index) => {
    const last = found.at(-1);
    const value = of(column);
    if (last !== undefined && last.value === value) last.to = index;
    else found.push({ value, from: index, to: index });
  });
  return found;
}

function drawGround({ drawing, shown, top, bottom, x }: Sheet): void {
  const box = (from: number, to: number, y: number): string =>
    `M${x(from)} ${y}H${x(to)}V${bottom}H${x(from)}Z`;
  for (const { value, from, to } of stretches(shown, ({ isBlank }) => isBlank)) {
    // The time before the first event is not drawn as a gap.
    if (!value || from === 0 || to - from < 4) continue;
    drawing.path('blank', box(from, to, top - 12));
    const middle = (x(from) + x(to)) / 2;
    if (to - from > 9) drawing.label(middle, top + 62, { text: 'no data', anchor: 'middle' });
  }
}

function drawAxis({ drawing, frame, shown, left, right, bottom, x }: Sheet): void {
  for (const [index, column] of [...shown.entries()].toReversed()) {
    const text = tickOf(column, shown[index - 1], frame);
    if (text === undefined) continue;
    drawing.path('grid', `M${x(index)} 20V${bottom}`);
    const hasRoom = x(index) > left + 24 && x(index) < right - 20;
    if (hasRoom) drawing.labelIfFree(x(index), bottom + 13, { text, anchor: 'middle' });
  }
}

/** Returns the axis label if a tick falls between the previous column and this one. */
function tickOf({ at }: Column, before: Column | undefined, { tickMs }: Frame): string | undefined {
  const isTick = before !== undefined && Math.floor(at / tickMs) > Math.floor(before.at / tickMs);
  return isTick ? clock(at) : undefined;
}

function drawRails({ drawing, frame, shown, x }: Sheet): void {
  if (frame.shard !== undefined)
    drawing.labelIfFree(0, 13, { text: `Shard ${frame.shard}`, name: 'said' });
  frame.names.forEach((name, row) => {
    const y = 30 + row * ROW;
    const rail = railOf(name, frame.shard);
    for (const { value, from, to } of stretches(shown, ({ rails }) => rails[rail] ?? '')) {
      drawing.path(
        `rail ${value || 'unknown'}`,
        `M${x(from)} ${y}H${x(Math.min(to + 1, shown.length - 1))}`,
      );
    }
    drawing.label(0, y + 4, { text: name, name: 'over' });
  });
}

function drawLanes(sheet: Sheet): void {
  const { top } = sheet;
  const most = (field: Lane['field'], least: number): number =>
    Math.max(least, ...sheet.shown.map((column) => column[field])) * 1.1;
  const add = (field: Lane['field'], words: string, from: number, to: number): void =>
    lane(sheet, {
      field,
      words,
      kind: field === 'reads' || field === 'connections' ? 'reads' : 'writes',
      top: top + from,
      base: top + to,
      full: most(field, field === 'reads' || field === 'writes' ? 50 : 8),
    });
  if (sheet.frame.lanes === 'gateway') {
    add('connections', 'connections', 0, 44);
    add('waiting', 'waiting', 54, 98);
  }
  if (sheet.frame.lanes !== 'clients') return;
  add('reads', 'reads/s', 0, 32);
  add('writes', 'writes/s', 40, 72);
  add('held', 'writes waiting', 80, 98);
}

interface Lane {
  readonly field: 'reads' | 'writes' | 'held' | 'connections' | 'waiting';
  readonly kind: 'reads' | 'writes';
  readonly words: string;
  readonly top: number;
  readonly base: number;
  readonly full: number;
}

function lane(
  { drawing, shown, right, x }: Sheet,
  { field, kind, words, top, base, full }: Lane,
): void {
  const y = (value: number): string => (base - Math.min(1, value / full) * (base - top)).toFixed(1);
  for (const { value, from, to } of stretches(shown, ({ isBlank }) => isBlank)) {
    if (value) continue;
    const line = shown
      .slice(from, to + 1)
      .map((column, index) => `${x(from + index)} ${y(column[field])}`)
      .join('L');
    drawing.path(`area ${kind}`, `M${line}V${base}H${x(from)}Z`);
    drawing.path(`line ${kind}`, `M${line}`);
  }
  const middle = (top + base) / 2 + 5;
  const last = shown.at(-1);
  const text = last === undefined || last.isBlank ? '–' : number(last[field]);
  drawing.label(0, middle, { text: words, name: `over ${kind}` });
  drawing.label(right + 8, middle, { text, name: kind });
}

/** Draws the maximum latency on a logarithmic scale, with a bar wherever requests failed. */
function drawSlowest({ drawing, shown, right, bottom, x }: Sheet): void {
  const height = (ms: number): string =>
    (bottom - 2 - Math.min(3.2, Math.log10(Math.max(1, ms))) * 11).toFixed(1);
  for (const [kind, field] of [
    ['reads', 'slowestRead'],
    ['writes', 'slowestWrite'],
  ] as const) {
    const dots = shown.map((column, index) =>
      column[field] > 0 ? `M${x(index)} ${height(column[field])}h0` : '',
    );
    drawing.path(`points ${kind}`, dots.join(''));
  }
  const failures = shown.map(({ failed }, index) =>
    failed > (shown[index - 1]?.failed ?? failed) ? `M${x(index)} ${bottom}v-36` : '',
  );
  drawing.path('failed', failures.join(''));
  const last = shown.at(-1);
  const slowest =
    last === undefined || last.isBlank
      ? '–'
      : span(Math.max(last.slowestRead, last.slowestWrite)).join(' ');
  drawing.label(0, bottom - 13, { text: 'max latency', name: 'over' });
  drawing.label(right + 8, bottom - 13, { text: slowest });
}

function drawMarks({ drawing, frame, shown, bottom, x }: Sheet): void {
  for (const [index, { marks }] of [...shown.entries()].toReversed()) {
    const faults = marks.filter(({ kind }) => kind === 'fault');
    const move = marks.findLast(({ kind }) => kind === 'move');
    if (move !== undefined) {
      // Put the label to the right of the marker. The left side holds the label of the fault that
      // caused the move.
      const text = shortened(move.text, frame.width - x(index) - 5);
      drawing.path('move', `M${x(index)} 2V${bottom}`);
      drawing.labelIfFree(x(index) + 5, 13, { text, name: 'reads' });
    }
    const [first] = faults;
    if (first === undefined) continue;
    const text = faults.length > 1 ? `${faults.length} faults` : first.text;
    drawing.path('fault', `M${x(index)} 2V${bottom}`);
    drawing.labelIfFree(x(index) - 7, 13, {
      text: shortened(text, x(index) - 7),
      name: 'fault',
      anchor: 'end',
    });
  }
}
