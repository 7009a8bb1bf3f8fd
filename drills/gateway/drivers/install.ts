import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CACHE_DIR, programPath } from '../../../common/paths.ts';
import { argvOf } from '../../../common/system/run.ts';
import { findMysql } from '../../../platform/local/programs/programs.ts';
import type { Stage } from '../../scenario.ts';
import { variablesOf, type Account } from '../database.ts';
import {
  CONNECTOR_J,
  COPY_CONNECTOR_J,
  GO,
  GO_DRIVER,
  goProgram,
  installed,
  JAVAC,
  JDK,
  MAVEN,
  PYMYSQL,
  PYTHON,
  pythonPackages,
  requireToolchains,
} from '../toolchains.ts';
import { asFields, asSql, type Driver } from './session.ts';

export const DRIVER_TOOLCHAINS = [PYTHON, GO, JDK, MAVEN];

const source = (name: string): string => programPath(`drills/gateway/drivers/${name}`);

async function mysqlCli({ signal }: Stage): Promise<Driver> {
  const { mysql } = await findMysql({ cacheDir: CACHE_DIR, report: () => undefined, signal });
  const launch = ({ host, port, user, password, database }: Account) => ({
    argv: argvOf(mysql, [
      '--no-defaults',
      '--batch',
      '--unbuffered',
      '--skip-column-names',
      '--skip-reconnect',
      '--get-server-public-key',
      `--host=${host}`,
      `--port=${port}`,
      `--user=${user}`,
      `--database=${database}`,
    ]),
    env: { ...mysql.env, MYSQL_PWD: password },
  });
  return { name: 'mysql CLI', launch, encode: asSql };
}

const program = (name: string, argv: readonly string[], env = {}): Driver => ({
  name,
  launch: (account) => ({ argv, env: { ...env, ...variablesOf(account) } }),
  encode: asFields,
});

/** Installs the drivers that the cache lacks. @throws Problem that names each missing toolchain */
export async function installDrivers(stage: Stage): Promise<readonly Driver[]> {
  await requireToolchains(DRIVER_TOOLCHAINS);
  const python = await pythonPackages(stage, PYMYSQL);
  const go = await goProgram(stage, source('client.go'), [GO_DRIVER]);
  const java = await installed(stage, {
    title: CONNECTOR_J,
    commands: [COPY_CONNECTOR_J, [...JAVAC, '-d', '.', source('Client.java')]],
    inputs: readFileSync(source('Client.java'), 'utf8'),
  });
  return [
    await mysqlCli(stage),
    program('mysql2', [process.execPath, source('mysql2-process.ts')]),
    program('PyMySQL', ['python3', source('client.py')], python),
    program('Go', [go]),
    program('Connector/J', ['java', '-cp', `${java}:${join(java, '*')}`, 'Client']),
  ];
}
