import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import { validateOptions } from '../../../common/servers/mysql/options.ts';
import type { MysqlPrograms } from '../../../common/servers/programs/installed.ts';
import { PERMIT_FILE, SET_ASIDE_FILE, type Releases } from '../../maintenance/installation.ts';
import type { Host } from '../stack/host.ts';
import { numbered, pathsIn } from '../stack/layout.ts';
import { stackSpecs } from '../stack/specs.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import { isInstalled, mysqlOf, pendingIn, writeUpgrade, type UpgradeRecord } from './record.ts';

/** Upgrades and reverts the MySQL binaries of the members that this process supervises. */
export function localReleases(host: Host): Releases {
  const recorded = (): UpgradeRecord => {
    const { upgrade } = host.parts();
    if (upgrade === undefined) throw new Error('No upgrade is recorded.');
    return upgrade;
  };
  const others = (member: string): string[] =>
    recorded().assigned.filter((name) => name !== member);
  return {
    pending: async () => pendingIn(host.parts().upgrade),
    begin: (_, { programs }) =>
      apply(host, { to: programs as MysqlPrograms, assigned: [], isFinished: false }),
    upgrade: (member) => apply(host, { ...recorded(), assigned: [...others(member), member] }),
    revert: (member) => apply(host, { ...recorded(), assigned: others(member) }),
    setDataAside: async (member) =>
      writeFileSync(join(pathsIn(host.dataDir).process(member), SET_ASIDE_FILE), ''),
    finish: () => apply(host, { ...recorded(), isFinished: true }),
    followUp: ({ version }) =>
      `Remove the old MySQL from PATH, or put ${seriesOf(version)} first: npx holdfast restore uses what it finds.`,
    abandon: () => apply(host, null),
  };
}

/**
 * Checks before an upgrade that the old MySQL is still installed, and that the new one accepts
 * `mysql.config`.
 * @throws Problem or ConfigError otherwise
 */
export async function checkPrograms(parts: StackDependencies, to: MysqlPrograms): Promise<void> {
  const from = mysqlOf(parts);
  if (!(await isInstalled(from))) {
    const { version, command } = from.mysqld;
    throw new Problem(
      `MySQL ${seriesOf(version)} is no longer at ${command.at(-1)}, so a member could not ` +
        'restart. Install it there again, and the new series in another directory.',
      { code: 'PROGRAM_MISSING' },
    );
  }
  await validateOptions(to.mysqld, parts.config.settings.mysql.config);
}

/**
 * Saves the state of a MySQL upgrade. Only the members in `assigned` get the permit file, which
 * lets a newer mysqld upgrade their data.
 */
function recordUpgrade(
  parts: StackDependencies,
  record: Omit<UpgradeRecord, 'from'> | null,
): StackDependencies {
  const upgrade = record === null ? undefined : { ...record, from: mysqlOf(parts) };
  for (const { name } of numbered('mysql')) {
    const file = join(pathsIn(parts.dataDir).process(name), PERMIT_FILE);
    try {
      if (upgrade?.assigned.includes(name) === true && !upgrade.isFinished) {
        const path = [upgrade.from, upgrade.to].map(({ mysqld }) => seriesOf(mysqld.version));
        writeFileSync(file, `${path.join(' ')}\n`, { flush: true });
      } else rmSync(file, { force: true });
    } catch (error) {
      throw diskProblem(error, 'Recording the upgrade of MySQL', file);
    }
  }
  writeUpgrade(parts.dataDir, upgrade);
  // If the upgrade is rolled back (`record` is null), keep using the old MySQL binaries, even if
  // `holdfast start` found newer ones on PATH.
  const programs = record === null ? { ...parts.programs, ...mysqlOf(parts) } : parts.programs;
  return { ...parts, programs, upgrade };
}

/**
 * Saves the state of a MySQL upgrade, and restarts each member, reader or backup process whose MySQL
 * version changes.
 */
async function apply(
  { supervisor, parts, commit }: Host,
  record: Omit<UpgradeRecord, 'from'> | null,
): Promise<void> {
  const before = parts();
  const after = recordUpgrade(before, record);
  commit(after);
  const changed = stackSpecs(after).filter(
    ({ name, kind }) =>
      ['mysql', 'backup', 'reader'].includes(kind) &&
      mysqlOf(before, name).mysqld.version !== mysqlOf(after, name).mysqld.version,
  );
  for (const spec of changed) await supervisor.replace(spec);
}
