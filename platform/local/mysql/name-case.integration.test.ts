import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { value } from '../../../testing/harness/replication.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';

const OPTION = 'mysql.config.lower_case_table_names';
const DUMP = `CREATE DATABASE Shop; USE SHOP;
CREATE TABLE Orders (id INT PRIMARY KEY);
CREATE TABLE \`Änderung\` (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES Shop.ORDERS (id));
INSERT INTO ORDERS VALUES (1), (2);
CREATE VIEW Total AS SELECT SUM(id) AS n FROM Shop.orders;
CREATE TRIGGER Noted AFTER INSERT ON orderS FOR EACH ROW INSERT INTO \`ÄNDERUNG\` VALUES (NEW.id);
`;

slowTest(
  'lower_case_table_names = 1 persists through reloads, restores and added shards',
  { timeout: 600_000 },
  async (t) => {
    const directory = temporaryDirectory('holdfast-case-');
    const env = { HOLDFAST_DATABASE_ONLY: 'true' };
    const backups = { ...env, BACKUP_REPOSITORY: join(directory, 'backups') };
    const stack = await TestStack.create({ env: backups });
    const copy = await TestStack.create({ env, maxShards: 2 });
    t.after(() => Promise.all([stack.discard(), copy.discard()]));
    const refusesChange = async (command: string): Promise<void> => {
      const { code, stderr } = await stack.run(command, '--set', `${OPTION}=0`);
      assert.match(stderr, /lower_case_table_names cannot change to 0: .* Remove the option/);
      assert.equal(code, 2);
    };

    await stack.start('--set', `${OPTION}=1`);
    await t.test(
      'with lower_case_table_names = 1, an import treats database and table names as case-insensitive',
      async () => {
        const uri = await stack.output('database', 'create', 'shop');
        const command = ['import', join(directory, 'dump.sql')];
        writeFileSync(join(directory, 'dump.sql'), DUMP);
        await stack.output(...command);
        assert.match((await stack.run(...command)).stderr, /would overwrite.* table shop\.orders/);
        await stack.output(...command, '--replace');
        using app = await stack.logIn({ uri });
        await app.query('INSERT INTO SHOP.oRDERS VALUES (4)');
        assert.equal(await value(app, 'SELECT id FROM änderung'), 4);
      },
    );
    await t.test('holdfast reload refuses to change lower_case_table_names', () =>
      refusesChange('reload'),
    );
    await t.test(
      'holdfast reload can still change MySQL settings other than lower_case_table_names',
      async () => {
        await stack.output('reload', '--set', 'mysql.binlogCompatibility=true');
        const sql = "SELECT CONCAT(@@binlog_transaction_compression, ' ', @@binlog_row_metadata)";
        await stack.assertEverywhere(sql, ['0 FULL']);
      },
    );
    await stack.output('backup');
    await stack.stop();
    await t.test('holdfast start refuses to change lower_case_table_names', () =>
      refusesChange('start'),
    );

    await copy.output('restore', '--of', stack.dataDir);
    await copy.start('--set', 'mysql.shards=2');
    await copy.healthy();
    await t.test(
      'restored and re-seeded members inherit lower_case_table_names from the backup',
      () => copy.assertEverywhere('SELECT n FROM SHOP.TOTAL', ['7']),
    );
    await t.test('a new shard inherits lower_case_table_names', () =>
      copy.shard(1).assertEverywhere('SELECT @@lower_case_table_names', ['1']),
    );
  },
);
