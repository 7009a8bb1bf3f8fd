import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { platformAt } from '../../cli/operations/running-stack.ts';
import { until } from '../../common/async/wait.ts';
import { seriesOf } from '../../common/mysql/series.ts';
import { signalGroup } from '../../common/system/processes.ts';
import { CLUSTER_LOAD, slowed } from '../../drills/api/load/load.ts';
import { runCli, startCli, type Ended } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { AllowedFailures } from '../../drills/scenario.ts';
import { primaryOf, valueOn } from '../../drills/stack/members.ts';
import { untilHealthy, type StackUnderTest } from '../../drills/stack/under-test.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import type { MemberView } from '../../operator/view.ts';

/* Helpers shared by the local and Kubernetes tests of `holdfast upgrade-mysql`. */

const STEP_MS = 420_000;
const LOAD = slowed(CLUSTER_LOAD, 5);

/**
 * Selects the IDs in `shop.child`. After {@link UpgradeTest.upgradeUnderLoad}, the result is `3`.
 */
export const CHILDREN = '(SELECT GROUP_CONCAT(id) FROM shop.child)';

/** Calls MD5() and SHA1() directly, and through views from before and during that upgrade. */
export const HASHES = {
  sql: "(SELECT CONCAT_WS(',', MD5('a'), early.hash, late.hash) FROM shop.early, shop.late)",
  expected:
    '0cc175b9c0f1b6a831c399e269772661,eccbc87e4b5ce2fe28308fd9f2a7baf3,86f7e437faa5a7fce15d1ddcb9eaeaea377667b8',
};

/** An installation of MySQL 8.4. */
export interface Installed {
  readonly stack: StackUnderTest;
  /** The CLI options that select this installation. */
  readonly where: readonly string[];
  /**
   * True if the upgrade is a partitioned StatefulSet rollout. The usual health check then fails
   * during the upgrade, because some pods are not up to date.
   */
  readonly hasPartition?: boolean;
  /** Kills a member's mysqld with SIGKILL. */
  readonly kill: (member: string) => Promise<void>;
}

interface Command {
  /** Waits until the command prints a matching line. */
  readonly printed: (line: RegExp) => Promise<void>;
  /** Kills only the command. The operation continues in the reconciler. */
  readonly kill: () => void;
  /**
   * Kills the CLI process, and stops the upgrade after its current step, so that a test can inspect
   * the partly upgraded cluster.
   */
  readonly interrupt: () => Promise<void>;
  /** Waits for the command, and asserts that it succeeded. @returns its output */
  readonly succeeded: () => Promise<string>;
}

export class UpgradeTest {
  readonly #t: TestContext;
  readonly #installed: Installed;

  constructor(t: TestContext, installed: Installed) {
    this.#t = t;
    this.#installed = installed;
  }

  run(...args: readonly string[]): Promise<Ended> {
    return runCli([...this.#installed.where, ...args]);
  }

  async holdfast(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  /** Runs statements as root on the primary. */
  async sql(statements: string): Promise<string> {
    return (await this.holdfast('mysql', '-uroot', '-N', '-e', statements)).trim();
  }

  /** Starts `holdfast upgrade-mysql`. */
  start(...options: readonly string[]): Command {
    const args = [...this.#installed.where, 'upgrade-mysql', '--yes', ...options];
    const { child, output, ended } = startCli(args);
    // Kill the whole process group, including the command's kubectl processes.
    const kill = (): void => {
      if (child.pid !== undefined) signalGroup(child.pid, 'SIGKILL');
    };
    this.#t.after(() => (child.exitCode ?? child.signalCode) === null && kill());
    const succeeded = async (): Promise<string> => {
      const { code, stdout, stderr } = await ended;
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    return {
      succeeded,
      kill,
      printed: async (line) => {
        const wait = { what: `The line ${line}`, timeoutMs: STEP_MS, everyMs: 10 };
        await until(wait, () =>
          line.test(output()) || child.exitCode !== null ? true : null,
        ).catch(() => undefined);
        if (child.exitCode !== null) await succeeded();
        assert.match(output(), line);
      },
      interrupt: async () => {
        kill();
        await ended;
        await this.#endOperation();
      },
    };
  }

  async #endOperation(): Promise<void> {
    const { where } = this.#installed;
    const target = where.includes('kubernetes') ? 'kubernetes' : 'local';
    const place = where.at(-1) ?? '';
    const store = await platformAt({ target, data: place, namespace: place }).record();
    const outcome = { kind: 'failed', reason: 'A test has ended it.', code: 'FAILED' } as const;
    await waitFor('the end of the operation', async () => {
      const { value, version } = await store.read();
      return value === undefined || (await store.write({ ...value, outcome }, version));
    });
  }

  primary(): Promise<string> {
    return primaryOf(this.#installed.stack, this.#t.signal);
  }

  async members(): Promise<readonly MemberView[]> {
    const wait = { what: "The operator's status", timeoutMs: 60_000, everyMs: 250 };
    return (await until(wait, () => this.#installed.stack.operator(this.#t.signal))).members;
  }

  /** The MySQL release series of each member, such as `8.4`, as its mysqld reports it. */
  series(): Promise<readonly string[]> {
    const { stack } = this.#installed;
    return Promise.all(
      stack.memberNames.map(async (name) => seriesOf(await valueOn(stack, name, '@@version'))),
    );
  }

  /**
   * Kills the primary, and waits until a failover has completed.
   * @param name if set, this member is killed instead, and the wait also ends if another
   * member is already the primary
   */
  async killPrimary(name?: string): Promise<void> {
    const { stack, kill } = this.#installed;
    const { signal } = this.#t;
    const wait = { what: 'A promotion', timeoutMs: STEP_MS, everyMs: 250, signal };
    const before = await until(wait, async () => {
      const operator = await stack.operator(signal);
      return (name ?? operator?.primary ?? null) === null ? null : operator;
    });
    await kill(name ?? before.primary ?? '');
    await until(wait, async () => {
      const { primary = null, epoch } = (await stack.operator(signal)) ?? {};
      const isReplaced = name !== undefined && primary !== name;
      return isReplaced || (epoch ?? 0) > (before.epoch ?? 0) ? primary : null;
    });
  }

  /**
   * Runs `act` under a drill's load. No write may be lost or duplicated, no response may be stale,
   * and afterward all members that replicate must have equal data.
   */
  async underLoad(
    name: string,
    failures: AllowedFailures,
    act: () => Promise<unknown>,
  ): Promise<void> {
    this.#t.diagnostic(name);
    await underLoad(
      this.#t,
      { stack: withoutDetached(this.#installed), failures, load: LOAD },
      act,
    );
  }

  /**
   * Upgrades an installation that has backups, and checks that a downgrade is refused. Injects no
   * server faults.
   * @param old the value of `--to` for MySQL 8.4
   * @returns a point in time whose recovery needs a full backup from 8.4, and binary logs from both
   * 8.4 and 9.7
   */
  async upgradeUnderLoad(old: string): Promise<string> {
    const { stack } = this.#installed;
    await this.sql(`CREATE DATABASE shop; USE shop; CREATE TABLE parent (id INT PRIMARY KEY);
      CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE);
      INSERT INTO parent VALUES (1), (2), (3); INSERT INTO child VALUES (1), (2), (3);
      CREATE VIEW early AS SELECT MD5(CONCAT(MAX(id))) AS hash FROM parent`);
    let at = '';
    await this.underLoad('the upgrade', 'none', async () => {
      const first = this.start();
      await first.printed(/full backup: starting/);
      first.kill();
      const command = this.start();
      assert.match(
        (await this.run('passwords', 'change')).stderr,
        /upgrade operation is in progress/,
      );
      await command.printed(/mysql-2: runs MySQL 9\.7/);
      // Run one cascading delete while the primary is on MySQL 8.4, and another once it is on 9.7.
      // The two are logged differently: only 9.7 writes the cascaded deletes to the binary log.
      await this.sql('DELETE FROM shop.parent WHERE id = 1');
      await this.sql("CREATE VIEW shop.late AS SELECT SHA1('a') AS hash");
      await command.printed(/POINT OF NO RETURN/);
      await this.sql('DELETE FROM shop.parent WHERE id = 2');
      at = new Date(Date.now() + 1000).toISOString();
      const output = await command.succeeded();
      this.#t.diagnostic(output);
      const verified = [...output.matchAll(/backup of (\S+) .* was verified by a test restore/g)];
      assert.deepEqual(
        verified.map(([, takenAt = '']) => takenAt < at),
        [true, false],
      );
    });
    assert.deepEqual(await this.series(), ['9.7', '9.7', '9.7']);
    for (const name of stack.memberNames) {
      assert.equal(await valueOn(stack, name, CHILDREN), '3');
      assert.equal(await valueOn(stack, name, HASHES.sql), HASHES.expected);
    }
    const downgrade = await this.run('upgrade-mysql', '--yes', '--to', old);
    assert.match(downgrade.stderr, /cannot be downgraded from 9\.7 to 8\.4/);
    assert.match(await this.holdfast('upgrade-mysql', '--yes'), /already run/);
    assert.match((await this.run('upgrade-mysql', '--rollback', '-y')).stderr, /cannot be rolled/);
    return at;
  }

  /** Undoes the upgrade of both replicas. */
  async rollBackUnderLoad(): Promise<void> {
    assert.deepEqual(await this.series(), ['8.4', '9.7', '9.7']);
    assert.match((await this.run('passwords', 'change')).stderr, /during an upgrade of MySQL/);
    await this.underLoad('the rollback', 'none', async () =>
      this.#t.diagnostic(await this.start('--rollback').succeeded()),
    );
    assert.deepEqual(await this.series(), ['8.4', '8.4', '8.4']);
    assert.match(
      (await this.run('upgrade-mysql', '--rollback')).stderr,
      /No upgrade is in progress/,
    );
  }

  /**
   * Runs the whole MySQL upgrade. At each step, kills the primary and interrupts `holdfast
   * upgrade-mysql`. In the steps in which both replicas are up, asserts that no API request fails.
   */
  async killAtEachStep(): Promise<void> {
    await this.underLoad('after the checks', 'none', async () => {
      const command = this.start();
      await command.printed(/can be upgraded/);
      await Promise.all([command.interrupt(), this.killPrimary()]);
    });
    await this.#killWhileUpgrading('mysql-2');
    await this.underLoad('with one upgraded replica', 'none', () => this.killPrimary());
    assert.deepEqual(await this.series(), ['8.4', '8.4', '9.7']);
    assert.notEqual(await this.primary(), 'mysql-2');
    await this.#killWhileUpgrading('mysql-1');
    await this.underLoad('during the switchover', 'none', async () => {
      const old = await this.primary();
      const command = this.start();
      await command.printed(/promoting a member|POINT OF NO RETURN/);
      await sleep(30);
      await Promise.all([command.interrupt(), this.killPrimary(old)]);
    });
    await this.underLoad('with the old primary not yet upgraded', 'none', () => this.killPrimary());
    assert.deepEqual(await this.series(), ['8.4', '9.7', '9.7']);
    assert.notEqual(await this.primary(), 'mysql-0');
    assert.match(
      (await this.run('upgrade-mysql', '--rollback', '--yes')).stderr,
      /past the point of no return/,
    );
    await this.underLoad('while mysql-0 is upgraded', 'any', async () => {
      const command = this.start();
      await command.printed(/mysql-0: restarting/);
      await this.killPrimary();
      assert.match(await command.succeeded(), /All members run MySQL 9\.7/);
    });
    await this.#installed.stack.waitForHealth(STEP_MS, this.#t.signal);
    assert.deepEqual(await this.series(), ['9.7', '9.7', '9.7']);
  }

  #killWhileUpgrading(member: string): Promise<void> {
    return this.underLoad(`while ${member} is upgraded`, 'any', async () => {
      const command = this.start();
      await command.printed(new RegExp(`${member}: restarting`));
      await Promise.all([this.killPrimary(), command.interrupt()]);
      const version = (): Promise<string> => valueOn(this.#installed.stack, member, '@@version');
      await waitFor(member, async () => (await version()).startsWith('9.7'), STEP_MS, 500);
    });
  }
}

/**
 * Wraps a stack so that its health check works during an upgrade. An 8.4 member does not replicate
 * from a 9.7 primary. The check therefore expects such a member to be out of service (role `closed`
 * or `fenced`), and does not compare that member's data.
 */
function withoutDetached({ stack, hasPartition }: Installed): StackUnderTest {
  let { memberNames } = stack;
  const findProblems = async (signal: AbortSignal): Promise<readonly string[]> => {
    const { members = [], primary } = (await stack.operator(signal)) ?? {};
    const isNew = ({ version }: MemberView): boolean => version?.startsWith('9.7') === true;
    const hasNewPrimary = members.some((member) => member.name === primary && isNew(member));
    const detached = members.filter((member) => hasNewPrimary && !isNew(member));
    memberNames = stack.memberNames.filter((name) => detached.every((one) => one.name !== name));
    const isRolling = hasPartition === true && members.some(isNew) && !members.every(isNew);
    if (detached.length === 0 && !isRolling)
      return await stack.waitForHealth(0, signal).then(() => []);
    const rolesOf = (member: MemberView): readonly string[] =>
      detached.includes(member) ? ['closed', 'fenced'] : ['primary', 'replica'];
    return members
      .filter((member) => !rolesOf(member).includes(member.role))
      .map(({ name, role }) => `${name} is ${role}`);
  };
  return {
    urls: stack.urls,
    get memberNames() {
      return memberNames;
    },
    operator: (signal) => stack.operator(signal),
    platformFor: (edgeBroken) => stack.platformFor(edgeBroken),
    sql: (name, user) => stack.sql(name, user),
    waitForHealth: (timeoutMs, signal) =>
      untilHealthy(
        { poll: () => findProblems(signal), silent: 'see the status', timeoutMs, everyMs: 500 },
        signal,
      ),
  };
}
