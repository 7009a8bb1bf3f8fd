import { durationText } from '../../../common/terminal/reports.ts';
import type { DrillFigures } from '../../../drills/results.ts';
import type { Table } from './markdown.ts';
import type { AllFigures, FleetFigures, StackFigures } from './record.ts';

/** Sorts drills by name, with the `no-fault` baseline first. */
const sortKey = ({ drill }: DrillFigures): string => (drill === 'no-fault' ? '' : drill);

const countsTable = (drills: readonly DrillFigures[]): Table => [
  [
    'drill',
    'runs',
    'runs passed',
    'requests',
    'failed',
    'failed on the faulty nginx',
    'consistency violations',
  ],
  ...drills.map(({ drill, runs, passed, requests, failed, failedOnVictim, wrong }) => [
    drill,
    ...[runs, passed, requests, failed, failedOnVictim, wrong].map((count) =>
      count.toLocaleString('en'),
    ),
  ]),
];

/** A drill with several runs gets one line for the median, and one for the worst value. */
const durationsTable = (drills: readonly DrillFigures[]): Table => [
  ['drill', 'write gap', 'maximum write latency', 'maximum read latency', 'recovery time'],
  ...drills.flatMap(({ drill, runs, writeGap, slowestWrite, slowestRead, heal }) => {
    const line = (title: string, index: 0 | 1): readonly string[] => [
      title,
      ...[writeGap, slowestWrite, slowestRead, heal].map((time) =>
        time === null ? 'timed out' : durationText(time[index]),
      ),
    ];
    return runs === 1
      ? [line(drill, 0)]
      : [line(`${drill}, median`, 0), line(`${drill}, worst`, 1)];
  }),
];

export function drillTables(drills: readonly DrillFigures[]): readonly Table[] {
  const sorted = drills.toSorted((a, b) => sortKey(a).localeCompare(sortKey(b), 'en'));
  return [countsTable(sorted), durationsTable(sorted)];
}

export const stackTable = ({ startSeconds, mebibytes, cpu }: StackFigures): Table => [
  ['startup to the first write', 'memory of all processes (PSS)', 'idle CPU'],
  [
    `${startSeconds.toFixed(1)} s`,
    `${Math.round(mebibytes)} MiB`,
    `${(cpu * 100).toFixed(0)}% of a core`,
  ],
];

const pauseOf = ({ writeGapMs }: FleetFigures): string =>
  `${Number((writeGapMs / 1000).toPrecision(2))} s`;

const fleetLine = (title: string, run: FleetFigures): readonly string[] => [
  title,
  pauseOf(run),
  String(run.aborts),
  `at ${run.commit} on ${run.machine}`,
];

/** The table of failovers with many connections. */
export const fleetTable = ({ local, kubernetes }: AllFigures['fleet']): Table => [
  [
    'one run of `holdfast drill gateway-fleet`',
    'pause in writes',
    'aborted transactions',
    'measured',
  ],
  fleetLine('local stack with `--production`', local),
  fleetLine('a whole Kubernetes cluster on one machine', kubernetes),
];
