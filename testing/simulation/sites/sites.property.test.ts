import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runAll } from '../pool.ts';
import { reportOf, shrink } from '../report.ts';
import { outside, run } from '../run.ts';
import type { Schedule } from '../schedule.ts';
import { INTERRUPTED_SWITCHES, SITE_SCENARIOS, siteSchedule, SWITCH_STEPS } from './schedules.ts';

/** Setting SITE_SEEDS also runs all interrupted switches, instead of a sample. */
const count = Number(process.env['SITE_SEEDS'] ?? 50);
const first = Number(process.env['SITE_SEED'] ?? 0);
/** Coprime to the number of victims, so that the sample has each of them. */
const STRIDE = process.env['SITE_SEEDS'] === undefined ? 23 : 1;
const OPTIONS = { timeout: 180_000 + count * 1000 };

/** Fails with the history of the first violation, minimized. */
async function checkAll(schedules: readonly Schedule[]): Promise<void> {
  const { violations, done } = await runAll(schedules, { stopAtFirst: true });
  for (const { seed, rule } of violations) {
    const schedule = schedules.find((one) => one.seed === seed) ?? assert.fail(rule);
    assert.fail(await outside(() => reportOf(shrink(schedule, rule))));
  }
  assert.equal(done, schedules.length);
}

/** What each scenario must have logged, to show that it has reached the state that it is about. */
const EVIDENCE: Readonly<Record<string, RegExp>> = {
  'switch-and-back': /A\/mysql-\d writes the epoch row 5/,
  'fenced-site-restarts': /SITE_HANDED_OVER[^]*A\/mysql-\d starts[^]*B\S+ PRIMARY_WRITABLE/,
  'fenced-site-loses-a-member': /SITE_HANDED_OVER[^]*A\S+ RESEED_STARTED/,
  'lone-handover':
    /A\/mysql-\d writes the epoch row 2[^]*A\S+ PRIMARY_WRITABLE[^]*A\/mysql-\d starts in/,
  'link-down-until-purged': /B\S+ RESEED_REQUIRED .*purged/,
  'old-site-returns': /A\S+ SITE_DIVERGED/,
  'promotion-abandoned': /B\S+ RESEED_REQUIRED .*abandoned promotion/,
  'rejoin-without-writer': /writes the epoch row 100\d[^]*A\S+ RESEED_REQUIRED/,
  'aborted-handover': /A\S+ PRIMARY_CHANGE_FAILED .*a concurrent promotion committed first/,
  'stale-quorum': /B\S+ PRIMARY_WRITABLE[^]*B\S+ RESEED_STARTED/,
  'old-site-restarts': /A\S+ SITE_DIVERGED/,
};

for (const { name, text, schedule } of SITE_SCENARIOS) {
  test(`two sites violate no invariant in the scenario ${name}: ${text}`, async () => {
    let log = '';
    const { violation } = await outside(() =>
      run(schedule, (_, who, what, code) => {
        log += `${[who, code, what].filter((part) => part !== undefined).join(' ')}\n`;
      }),
    );
    assert.equal(violation, undefined);
    assert.match(log, EVIDENCE[name] ?? assert.fail(`${name} has no evidence`));
  });
}

test(
  `a switch finishes if a member, an operator or the link fails at one of its ${SWITCH_STEPS} steps`,
  OPTIONS,
  async () => {
    await checkAll(INTERRUPTED_SWITCHES.filter((_, at) => at % STRIDE === 0));
  },
);

test(
  `two sites violate no invariant under the random faults of seeds ${first} to ${first + count - 1}`,
  OPTIONS,
  async () => {
    await checkAll(Array.from({ length: count }, (_, at) => siteSchedule(first + at)));
  },
);
