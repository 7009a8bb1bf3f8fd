import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { Page } from 'playwright-core';
import type { TestStack } from '../../testing/harness/test-stack.ts';
import type { Fault } from '../protocol.ts';
import { assertAgreement } from './agreement.ts';

/** Clicks a component's card and then an action, and waits until the server has carried it out. */
export async function press(page: Page, part: string, action: Fault | 'back'): Promise<void> {
  await page.click(`#${part}`);
  const [response] = await Promise.all([
    page.waitForResponse('**/command'),
    page.click(`#actions [data-do=${action}]`),
  ]);
  assert.equal(response.status(), 204, `${action} ${part}`);
}

interface Stage {
  readonly stack: TestStack;
  readonly page: Page;
  readonly primary: string;
  readonly replicas: readonly string[];
  /** Chooses by the seed. */
  readonly oneOf: (names: readonly string[]) => string;
  readonly expect: (state: RegExp) => Promise<void>;
}

const HEALTHY = /^Healthy \/ healthy \/ .*expected failover time/;

/** Each episode starts with a healthy stack, and ends with one that heals by itself. */
const EPISODES = {
  async 'pause, and kill the primary'({ stack, page, primary, expect }) {
    await stack.output('pause');
    await expect(
      /^Degraded \/ operator paused, healthy(?!.*expected failover).*no automatic failover/,
    );
    await press(page, primary, 'kill');
    await expect(/^Critical \/ operator paused, no-primary.* is running again/);
    assert.equal(await page.getAttribute(`#${primary}`, 'data-state'), 'running');
    await stack.output('resume');
  },
  async 'freeze both replicas'({ page, replicas, expect }) {
    for (const name of replicas) await press(page, name, 'freeze');
    await expect(/^Critical .*1 of 3 MySQL members responds/);
    for (const name of replicas) await press(page, name, 'back');
  },
  async 'switch over, and back'({ stack, page, primary, replicas, oneOf, expect }) {
    for (const to of [oneOf(replicas), primary]) {
      await stack.output('switchover', to);
      await expect(new RegExp(`^Healthy / healthy / ${to} is the primary`));
      await page.waitForSelector(`#log [data-code=SWITCHOVER]:has-text("to ${to}:")`);
      assert.equal(await page.textContent(`#${to} .role`), 'primary');
    }
  },
  async 'freeze a member, and reload the page'({ page, primary, replicas, oneOf, expect }) {
    const member = oneOf([primary, ...replicas]);
    await press(page, member, 'freeze');
    await page.reload();
    await expect(new RegExp(`^Degraded / degraded.* / .*${member} is unreachable`));
    await page.click(`#help button:text("Recover ${member}")`);
  },
  async 'freeze two Sentinels'({ page, oneOf, expect }) {
    const all = ['sentinel-0', 'sentinel-1', 'sentinel-2'];
    const spared = oneOf(all);
    const frozen = all.filter((name) => name !== spared);
    for (const name of frozen) await press(page, name, 'freeze');
    await expect(/^Degraded .*1 of 3 Sentinels responds, so they have no quorum/);
    for (const name of frozen) await press(page, name, 'back');
  },
} satisfies Readonly<Record<string, (stage: Stage) => Promise<void>>>;

/**
 * Runs every episode once, in an order and on targets that follow from the seed. In each steady
 * state, the page must agree with `holdfast status` and `holdfast events`.
 */
export async function runEpisodes(
  { stack, page }: Pick<Stage, 'stack' | 'page'>,
  seed: number,
  report: (text: string) => void,
): Promise<void> {
  const all = Object.entries(EPISODES);
  const plans = fc.tuple(
    fc.shuffledSubarray(all, { minLength: all.length }),
    fc.iterator(fc.nat(), { minLength: Infinity }),
  );
  const [[order, choices] = assert.fail()] = await fc.sample(plans, {
    seed,
    numRuns: 1,
    unbiased: true,
  });
  const oneOf = (names: readonly string[]): string =>
    names[Number(choices.next().value) % names.length] ?? '';
  const expect = (state: RegExp): Promise<void> => assertAgreement(stack, page, state);
  await expect(HEALTHY);
  for (const [name, episode] of order) {
    report(`seed ${seed}: ${name}`);
    const primary = await stack.primary();
    const replicas = ['mysql-0', 'mysql-1', 'mysql-2'].filter((one) => one !== primary);
    await episode({ stack, page, primary, replicas, oneOf, expect });
    await expect(HEALTHY);
    await page.waitForSelector('#help:empty', { state: 'attached' });
  }
}
