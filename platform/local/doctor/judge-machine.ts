import { OPEN_FILES } from '../../../common/servers/nginx/conf.ts';
import { MINIMUM, TITLE } from '../../../common/servers/programs/version.ts';
import { LEAST_FREE_BYTES } from '../../../common/system/directories.ts';
import { judgeExpiries } from '../../doctor/check-expiry.ts';
import { checkProcesses, checkStatus } from '../../doctor/check-status.ts';
import { error, errorFrom, judged, ok, orOk, warning, type Finding } from '../../doctor/finding.ts';
import { checkKindHost } from '../../doctor/kind-host.ts';
import type { Report } from '../../doctor/report.ts';
import { checkTestReads } from '../../doctor/test-reads.ts';
import { howToInstall, unsupportedSeries } from '../programs/programs.ts';
import type { Machine } from './observe-machine.ts';

/**
 * The minimum free memory: before a start with the default settings, and while a stack is running.
 */
const LEAST_MEMORY_BYTES = { start: 2e9, running: 300e6 } as const;

const gigabytes = (bytes: number): string => `${(bytes / 1e9).toFixed(1)} GB`;

/** Checks only the operating system. The launcher has already checked the version of Node.js. */
const judgeSystem = ({ platform, nodeVersion }: Machine): Finding =>
  ['linux', 'darwin'].includes(platform)
    ? ok('node', `Node.js ${nodeVersion} on ${platform}.`)
    : error('node', `holdfast does not run on ${platform}.`, 'Use Linux or macOS.');

const judgePrograms = ({ programs, downloadable }: Machine): readonly Finding[] =>
  judged('programs', programs, (all) =>
    all.map(({ product, version }) => {
      const unsupported = product === 'mysql' && version && unsupportedSeries(version);
      if (unsupported) return warning('programs', unsupported.reason, unsupported.remedy);
      if (version !== undefined) return ok('programs', `${TITLE[product]} ${version}.`);
      if (!downloadable.includes(product)) return errorFrom('programs', howToInstall([product]));
      return warning(
        'programs',
        `No usable ${TITLE[product]} ${MINIMUM[product].join('.')} or newer is on PATH or in the cache.`,
        'npx holdfast start downloads it, without root. That needs access to an apt mirror or to conda-forge.',
      );
    }),
  );

function judgeDisk({ freeDiskBytes, hasData, dataDir }: Machine): readonly Finding[] {
  return judged('disk', freeDiskBytes, (free) => {
    const least = LEAST_FREE_BYTES[hasData ? 'later' : 'first'];
    const found = `${gigabytes(free)} are free for ${dataDir}`;
    const remedy = 'Free disk space, or choose a directory on another disk with --data.';
    if (free < least)
      return [error('disk', `${found}, and a start needs ${gigabytes(least)}.`, remedy)];
    return free < LEAST_FREE_BYTES.first
      ? [warning('disk', `Only ${found}. A full disk blocks writes.`, remedy)]
      : [ok('disk', `${found}.`)];
  });
}

function judgeMemory({ freeMemoryBytes: free, stack }: Machine): Finding {
  const least = LEAST_MEMORY_BYTES[stack.state === 'stopped' ? 'start' : 'running'];
  if (free >= least) return ok('memory', `${gigabytes(free)} are available.`);
  return warning(
    'memory',
    `${gigabytes(free)} are available, less than ${gigabytes(least)}. Swapping causes failovers, and the kernel may kill a server.`,
    'Stop other programs, or set databaseOnly=true.',
  );
}

const judgeOpenFiles = ({ openFiles }: Machine): readonly Finding[] =>
  judged('open-files', openFiles, (limit) => [
    limit >= OPEN_FILES
      ? ok('open-files', `The hard limit is ${limit}.`)
      : warning(
          'open-files',
          `The hard limit is ${limit}, so nginx and MySQL accept fewer connections than configured.`,
          `Raise it to ${OPEN_FILES}: nofile in /etc/security/limits.conf, or LimitNOFILE in a systemd unit.`,
        ),
  ]);

const refused = (check: string, refusals: Machine['directory'], text: string): readonly Finding[] =>
  judged(check, refusals, (messages) =>
    orOk(
      messages.map((message) => errorFrom(check, message)),
      check,
      text,
    ),
  );

function judgeStack({ stack }: Machine): readonly Finding[] {
  if (stack.state === 'stopped')
    return [
      ...refused('ports', stack.ports, 'All ports are free.'),
      ...judgeExpiries(stack.expiries ?? []),
    ];
  if (stack.state === 'orphaned') {
    const cause = `The supervisor was killed, and left these running: ${stack.processes.join(', ')}.`;
    const remedy = 'Run npx holdfast start to restart with the same data, or npx holdfast stop.';
    return [error('processes', cause, remedy)];
  }
  if ('failure' in stack.status) return [errorFrom('processes', stack.status.failure)];
  return [
    ...checkProcesses(stack.status.value),
    ...checkStatus(stack.status.value),
    ...checkTestReads(stack.reads ?? []),
  ];
}

/** Turns an observation of the machine into the doctor's report. It does no I/O. */
export const checkMachine = (machine: Machine): Report => ({
  subject: `This machine, with the data directory ${machine.dataDir} (${machine.stack.state})`,
  installed: machine.stack.state !== 'stopped',
  findings: [
    judgeSystem(machine),
    ...judgePrograms(machine),
    ...refused(
      'data-directory',
      machine.directory,
      machine.hasData ? 'It holds an installation.' : 'The first start can create it.',
    ),
    ...judgeDisk(machine),
    judgeMemory(machine),
    ...judgeOpenFiles(machine),
    ...checkKindHost(machine.kindHost),
    ...judgeStack(machine),
  ],
});
