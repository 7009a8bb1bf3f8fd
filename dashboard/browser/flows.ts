import { isRunning } from '../protocol.ts';
import { all, byId, fill, isUpright } from './elements.ts';
import { poolOf } from './layout.ts';
import type { Received } from './received.ts';
import type { Sample } from './traffic.ts';

type Kind = 'reads' | 'writes' | 'copies';

interface Flow {
  readonly from: string;
  readonly to: string;
  readonly kind: Kind;
  /** The line width in pixels. `every` is the spacing of the moving dots, also in pixels. */
  readonly width: number;
  readonly every: number;
  /** Offsets the dots by a fraction of their spacing, so that parallel flows are out of phase. */
  readonly shift: number;
}

type How = Pick<Flow, 'kind' | 'width' | 'every'>;

/** A card's bounding box and center within the diagram. */
interface Bounds {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
  readonly x: number;
  readonly y: number;
}

/**
 * Returns the traffic lines between two layers of the diagram, such as nginx and web. All lines
 * pass through one junction, so one line per component is enough to show that every pair is
 * connected.
 */
function join(from: readonly string[], to: readonly string[], how: How): readonly Flow[] {
  if (from.length === 0 || to.length === 0) return [];
  return Array.from({ length: Math.max(from.length, to.length) }, (_, index) => ({
    from: from[index % from.length] ?? '',
    to: to[index % to.length] ?? '',
    shift: index / 2,
    ...how,
  }));
}

/** The names of the running components of a kind, optionally only those with a role. */
const running = (got: Received, kind: string, role?: string): readonly string[] =>
  got
    .ofKind(kind)
    .filter((part) => isRunning(part) && (role === undefined || part.role === role))
    .map(({ name }) => name);

/** A line is drawn only for the kinds of requests that succeed now. */
function flowsOf(got: Received, sample: Sample | null): readonly Flow[] {
  const dense = got.load === 'heavy' ? 0.6 : 1;
  const reads = { kind: 'reads', width: 10, every: 16 * dense } as const;
  const writes = { kind: 'writes', width: 6, every: 26 * dense } as const;
  const kinds = [reads, writes].filter(({ kind }) => (sample?.[kind] ?? 0) > 0);
  const edges = ends(entrances(got));
  const webs = ends(running(got, 'web'));
  const targets = edges.length + webs.length === 4 ? webs.toReversed() : webs;
  const toWebs = kinds.flatMap((kind) => [
    ...join(['clients'], edges, kind),
    ...join(edges, targets, kind),
  ]);
  const writers = [...(kinds.includes(writes) ? webs : []), ...usedGateways(got)];
  const primary = running(got, 'mysql', 'primary');
  const copies = { ...writes, kind: 'copies', width: 4 } as const;
  return [
    ...toWebs,
    ...(kinds.includes(reads) ? readsOf(got, webs, reads) : []),
    ...join(writers, primary, writes),
    ...join(writers.length === 0 ? [] : primary, running(got, 'mysql', 'replica'), copies),
  ];
}

/** The gateways that have clients. In the vertical layout, they are not beside the members. */
const usedGateways = (got: Received): readonly string[] =>
  (isUpright() ? [] : running(got, 'gateway')).filter((name) =>
    got.gateway?.processes.some((one) => one.name === name && one.connections > 0),
  );

/** The nginx processes that receive requests: with a virtual IP, only its holder. */
function entrances(got: Received): readonly string[] {
  const { virtualIp } = got.whole ?? {};
  const isDirect = virtualIp === undefined || virtualIp.isBypassed === true;
  return running(got, 'nginx').filter((name) => isDirect || name === virtualIp.holder);
}

/**
 * Maps component names to the element IDs at which traffic lines end: the component's card, or the
 * enclosing frame if its layer is drawn as a group of small cards.
 */
const ends = (names: readonly string[]): readonly string[] => [
  ...new Set(names.map((name) => poolOf(name)?.id ?? name)),
];

/** Returns the read flows: to Redis for cached responses, and to the replicas for cache misses. */
function readsOf(got: Received, webs: readonly string[], reads: How): readonly Flow[] {
  const replicas = running(got, 'mysql', 'replica');
  // Without Sentinels, every Redis server is a master, so reads may flow to several of them.
  const masters = running(got, 'redis', 'master');
  if (masters.length === 0) return join(webs, replicas, reads);
  const few = { ...reads, width: 3, every: reads.every * 4 };
  return [...join(webs, masters, reads), ...join(webs, replicas, few)];
}

/**
 * Draws the diagram's animated traffic lines. Replacing the SVG restarts the animation, so the SVG
 * is replaced only when a line is added, removed or moved.
 */
export function drawFlows(got: Received, sample: Sample | null): void {
  const svg = all('.flows')[0] as unknown as SVGSVGElement;
  const box = svg.getBoundingClientRect();
  const place = (id: string): Bounds => {
    const { left, top, width, height } = byId(id).getBoundingClientRect();
    const x = left - box.left;
    const y = top - box.top;
    return {
      left: x,
      right: x + width,
      top: y,
      bottom: y + height,
      x: x + width / 2,
      y: y + height / 2,
    };
  };
  const knot: Knot = { ...place('clients'), trunk: place('mysql-0').left - 17 };
  const paths = flowsOf(got, sample).map((flow) =>
    pathOf(flow, place(flow.from), place(flow.to), knot),
  );
  fill(svg, paths.join(''));
}

interface Knot extends Bounds {
  /** The x position in pixels of the line between Redis and MySQL in the vertical layout. */
  readonly trunk: number;
}

function pathOf(flow: Flow, a: Bounds, b: Bounds, knot: Knot): string {
  const { from, to, kind, width, every, shift } = flow;
  const line = { start: a, end: b, side: kind === 'reads' ? -5 : 5, knot, from, to };
  const d = kind === 'copies' ? around(a, b) : isUpright() ? down(line) : across(line);
  const steps = `animation-timing-function: steps(${Math.round(every / 2)})`;
  const run = `--every: ${every}; --shift: ${shift}; ${steps}`;
  return (
    `<path class="band ${kind}" stroke-width="${width}" d="${d}"/>` +
    `<path class="dots ${kind}" style="${run}" d="${d}"/>`
  );
}

/** The SVG path between two members, which curves around the right side of their cards. */
function around(a: Bounds, b: Bounds): string {
  const bulge = isUpright() ? 13 : 30;
  return `M${a.right} ${a.y}C${a.right + bulge} ${a.y} ${b.right + bulge} ${b.y} ${b.right} ${b.y}`;
}

interface Line {
  readonly start: Bounds;
  readonly end: Bounds;
  /** The offset from the card's center in pixels, so that reads are drawn above writes. */
  readonly side: number;
  readonly knot: Knot;
  readonly from: string;
  readonly to: string;
}

type Point = readonly [x: number, y: number];

/** The SVG path from left to right, through the junction where all lines of a layer meet. */
function across({ start: a, end: b, side, knot, from, to }: Line): string {
  const bend = ([x1, y1]: Point, [x2, y2]: Point): string => {
    const x = (x1 + x2) / 2;
    return `C${x} ${y1} ${x} ${y2} ${x2} ${y2}`;
  };
  const [start, end]: readonly [Point, Point] = [
    [a.right, a.y + side],
    [b.left, b.y + side],
  ];
  if (to.startsWith('nginx') || from.startsWith('gateway'))
    return `M${start.join()}${bend(start, end)}`;
  const middle = a.right + (b.left - a.right) * (from.startsWith('web') ? 0.4 : 0.5);
  const [first, last]: readonly [Point, Point] = [
    [middle - 6, knot.y + side],
    [middle + 6, knot.y + side],
  ];
  return `M${start.join()}${bend(start, first)}L${last.join()}${bend(last, end)}`;
}

/** The SVG path from top to bottom, for the vertical layout. */
function down({ start: a, end: b, side, knot, from, to }: Line): string {
  const bend = ([x1, y1]: Point, [x2, y2]: Point): string => {
    const y = (y1 + y2) / 2;
    return `C${x1} ${y} ${x2} ${y} ${x2} ${y2}`;
  };
  const [start, end]: readonly [Point, Point] = [
    [a.x + side, a.bottom],
    [b.x + side, b.top],
  ];
  if (to.startsWith('nginx')) return `M${start.join()}${bend(start, end)}`;
  if (from.startsWith('nginx')) {
    const middle: Point = [knot.x + side, (a.bottom + b.top) / 2];
    return `M${start.join()}${bend(start, middle)}${bend(middle, end)}`;
  }
  const along = knot.trunk + side;
  const bendIn = `Q${along} ${b.y} ${b.right < along ? b.right : b.left} ${b.y}`;
  return `M${start.join()}${bend(start, [along, a.bottom + 36])}V${b.y - 14}${bendIn}`;
}
