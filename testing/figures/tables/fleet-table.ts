import { markdown } from './markdown.ts';
import type { AllFigures, FleetFigures } from './record.ts';

const PLATFORMS = [
  ['local', 'local stack with `--production`'],
  ['kubernetes', 'a whole Kubernetes cluster on one machine'],
] as const;

const pauseOf = ({ writeGapMs }: FleetFigures): string =>
  `${Number((writeGapMs / 1000).toPrecision(2))} s`;

/** The table of failovers with many connections. */
export const fleetTable = ({ fleet = {} }: AllFigures): string =>
  markdown([
    [
      'one run of `holdfast drill gateway-fleet`',
      'pause in writes',
      'aborted transactions',
      'measured',
    ],
    ...PLATFORMS.flatMap(([target, title]) => {
      const run = fleet[target];
      return run === undefined
        ? []
        : [[title, pauseOf(run), String(run.aborts), `at ${run.commit} on ${run.machine}`]];
    }),
  ]);

/** Rewrites the README's two statements of that table's figures, which are in the same order. */
export function withFleet(readme: string, { fleet = {} }: AllFigures): string {
  const runs = PLATFORMS.map(([target]) => fleet[target]);
  return readme.replaceAll(/pause for [\d.]+ s, and \d+(?= transactions)/g, (text) => {
    const run = runs.shift();
    return run === undefined ? text : `pause for ${pauseOf(run)}, and ${run.aborts}`;
  });
}
