import { stringify } from 'yaml';
import { rulesOf, zoneWith } from '../../copy/time-zone.ts';
import { blocker, type Finding, found, incompatible, note, warning } from '../finding.ts';
import { persist } from '../remedies.ts';
import type { Inspection, Subject } from '../subject.ts';
import { type Difference, differencesOf } from './differences.ts';

/** The most that holdfast itself configures. */
const MAX_CONNECTIONS = 10_000;

async function timeZone(subject: Subject): Promise<readonly Difference[]> {
  const [there = '', here = ''] = [subject.there['time_zone'], subject.here['time_zone']];
  const preferred = there === 'SYSTEM' ? [here] : [here, there];
  const zone = await zoneWith(subject.cluster, await rulesOf(subject.source, there), preferred);
  if (zone === undefined) return [{ kind: 'fixed', name: 'time_zone', there, here }];
  return zone === here ? [] : [{ kind: 'behavior', name: 'default_time_zone', there: zone, here }];
}

/** Judges `max_connections` by the source's peak, because it is often far above what is used. */
async function byPeak({ source }: Subject, one: Difference): Promise<readonly Difference[]> {
  if (one.name !== 'max_connections') return [one];
  const [status] = await source.query("SHOW GLOBAL STATUS LIKE 'Max_used_connections'");
  const peak = Number(status?.['Value']);
  const wanted = Math.min(Number(one.there), Math.max(MAX_CONNECTIONS, peak));
  if (wanted <= Number(one.here)) return [];
  return [{ ...one, kind: peak >= Number(one.here) ? 'behavior' : 'minor', there: String(wanted) }];
}

const scalar = (value: string): string =>
  stringify(value, {
    schema: 'failsafe',
    lineWidth: 0,
    ...(/^\w/.test(value) ? {} : { defaultStringType: 'QUOTE_DOUBLE' }),
  }).trim();

/** The one finding for all differences that `mysql.config` removes. */
function fragment(differences: readonly Difference[], { platform }: Subject): Finding {
  const names = differences.map(({ name }) => name);
  const major = differences.filter(({ kind }) => kind === 'behavior').map(({ name }) => name);
  const isLocal = platform === 'local';
  const isImmutable = names.includes('lower_case_table_names');
  const remedy = [
    "To get the source's values, merge this into holdfast.yaml:",
    ...(isLocal
      ? ['  platforms: [local, kubernetes] # the local stack then uses the whole file']
      : []),
    '  mysql:',
    '    config:',
    ...differences.map(({ name, there, here }) => {
      const isShown = name !== 'init_connect' && /^.{1,30}$/.test(here);
      return `      ${name}: ${scalar(there)}${isShown ? ` # now ${here}` : ''}`;
    }),
    ...(names.includes('max_connections')
      ? ['More connections need more memory, so also review mysql.burstMemoryMiB.']
      : []),
    isImmutable
      ? 'Then create a new installation with that file.'
      : `Then run: npx holdfast ${isLocal ? 'reload' : 'synth && kubectl apply -f dist/'}`,
    ...(isLocal ? [] : ['With Helm, merge it into the values instead.']),
  ];
  if (isImmutable)
    return blocker(
      'lower_case_table_names differs, and cannot change after the first start.',
      remedy,
    );
  return major.length > 0
    ? incompatible(`Settings that applications depend on differ: ${major.join(', ')}.`, remedy)
    : warning(
        'Settings differ that affect only capacity, query plans, diagnostics or future DDL.',
        remedy,
      );
}

function fixed({ name, there, here }: Difference): Finding {
  if (name === 'init_connect')
    return incompatible(
      "The source's init_connect could break holdfast's own sessions. It is not shown, because it may contain a secret.",
      'Let the application run those statements when it connects. Then run on the source:',
      persist(name, ''),
    );
  // Only a keyword or a number of an unknown variable is certain not to be a secret.
  const isShown = !/pass|pwd|secret|token|credential/.test(name) && !/[\s@=]/.test(there + here);
  if (!isShown) return incompatible(`${name} differs.`, 'Give it the same value on both sides.');
  const modes = there.split(',').filter((mode) => mode !== 'NO_BACKSLASH_ESCAPES');
  return incompatible(
    `${name} is '${there}' on the source and '${here}' on the cluster, which does not support that default.`,
    'If the application needs it, let it set the variable in its sessions. Then run on the source:',
    persist(name, name === 'sql_mode' ? modes.join() : here),
  );
}

export const globals: Inspection = async (subject) => {
  const all = [...(await timeZone(subject))];
  for (const one of differencesOf(subject.there, subject.here))
    all.push(...(await byPeak(subject, one)));
  const of = (...kinds: readonly Difference['kind'][]): readonly Difference[] =>
    all.filter(({ kind }) => kinds.includes(kind)).sort((a, b) => a.name.localeCompare(b.name));
  const settable = of('behavior', 'minor');
  const restrictions = of('restriction').map(({ name, there }) => `${name} = ${there}`);
  const missing = of('missing').map(({ name }) => name);
  return found(
    settable.length > 0 && fragment(settable, subject),
    ...of('fixed').map(fixed),
    restrictions.length > 0 &&
      note(`These restrictions of the source are not carried over: ${restrictions.join(', ')}.`),
    missing.length > 0 &&
      note(`The cluster has no counterpart of these variables: ${missing.join(', ')}.`),
  );
};

export const versions: Inspection = ({ there, here }) => {
  const [from = '', to = ''] = [there, here].map(
    ({ version = '' }) => /^\d+\.\d+/.exec(version)?.[0],
  );
  const change = from.localeCompare(to, 'en', { numeric: true }) < 0 ? 'an upgrade' : 'a downgrade';
  return found(
    from !== to &&
      note(
        `This migration is also ${change} from MySQL ${from} to ${to}. Test the application and its driver with ${to}.`,
      ),
  );
};
