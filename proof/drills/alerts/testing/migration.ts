import { type RunningCli, startCli, stdoutOf } from '../../../harness/cli.ts';
import { type PlainServer, startPlainServer } from '../../../harness/stock-server.ts';
import { holdCopy } from '../../../migration/testing/holds.ts';
import { inSteps } from '../../faults/steps.ts';
import { primary } from '../../faults/victims.ts';
import type { Fault } from '../../scenario.ts';

interface Migration extends AsyncDisposable {
  readonly source: PlainServer;
  readonly start: () => RunningCli;
}

async function prepareMigration(dataDir: string): Promise<Migration> {
  const source = await startPlainServer();
  await source.sql(`CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY);
    INSERT INTO shop.item VALUES (1);
    CREATE USER mover IDENTIFIED BY 'migration'; GRANT ALL ON *.* TO mover`);
  const env = { HOLDFAST_SOURCE_PASSWORD: 'migration' };
  const migrate = (...args: readonly string[]): RunningCli =>
    startCli(['--data', dataDir, 'migrate', ...args], env);
  return {
    source,
    start: () => migrate('start', `mysql://mover@127.0.0.1:${source.port}/shop`),
    [Symbol.asyncDispose]: async () => {
      await using _source = source;
      await stdoutOf(migrate('cancel', '--yes'));
    },
  };
}

export const copyBlocked = (fired: () => Promise<string>): Fault =>
  inSteps(async (stage, steps) => {
    await using migration = await prepareMigration(stage.stack.dataDir);
    using root = await stage.stack.root((await primary(stage)).name);
    const command = await holdCopy(root, 'shop.item', migration.start);
    steps.did('A session took the lock that the copy needs.');
    // Keep the session active, because the migration would kill an idle session that holds this
    // lock.
    const pings = setInterval(() => void root.ping().catch(() => undefined), 1000);
    steps.saw(await fired().finally(() => clearInterval(pings)));
    await root.end();
    await stdoutOf(command);
  });

export const statementLogged = (fired: () => Promise<string>): Fault =>
  inSteps(async (stage, steps) => {
    await using migration = await prepareMigration(stage.stack.dataDir);
    await stdoutOf(migration.start());
    await migration.source.sql('SET binlog_format = STATEMENT; INSERT INTO shop.item VALUES (2)');
    steps.did('The source logged a write as a statement.');
    steps.saw(await fired());
  });
