import assert from 'node:assert/strict';
import { isDeepStrictEqual, stripVTControlCharacters } from 'node:util';
import type { Page } from 'playwright-core';
import { waitFor } from '../../drills/harness/wait.ts';
import { localHistory } from '../../platform/local/history/read.ts';
import { historyLines } from '../../platform/status/history.ts';
import { statusLines } from '../../platform/status/status-lines.ts';
import type { TestStack } from '../../testing/harness/test-stack.ts';

/** What the page and the terminal must both say. */
interface Reading {
  readonly cluster: string;
  readonly state: string;
  readonly detail: string;
  /** The lines between the headline and the table, sorted. */
  readonly notes: readonly string[];
  /** NAME, ROLE and STATE of each process with a card, sorted. */
  readonly rows: readonly string[];
  readonly failover: string;
  /** The texts of the last events, newest first. */
  readonly events: readonly string[];
}

const EVENTS = 5;

const READ_PAGE = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const text = (id) => document.getElementById(id)?.textContent ?? '';
  return {
    cluster: text('cluster'),
    state: text('state'),
    detail: text('explanation-text').replace(/^Since [\\d:]+: /, ''),
    notes: all('#facts li, #warnings li').map((one) => one.textContent).sort(),
    rows: all('.part').filter((card) => card.checkVisibility())
      .map(({ id, dataset }) => [id, dataset.role || '-', dataset.state].join(' ')).sort(),
    failover: text('failover-duration'),
    events: all('#log span').slice(0, ${EVENTS}).map((one) => one.textContent),
  };
})()`;

/** Parses the text that `holdfast status` and `holdfast events` print. */
async function readTerminal(stack: TestStack): Promise<Reading> {
  const printed = statusLines(await stack.status(), { events: 0, members: 'hidden' });
  const [first = '', second = '', ...lines] = printed.map(stripVTControlCharacters);
  const [, state = '', detail = ''] = /^(.+?)(?: since [\d:]+)?: (.*)$/.exec(second) ?? [];
  const table = lines.findIndex((line) => line.startsWith('NAME '));
  const rows = lines.slice(table + 1).map((line) => line.split(/ +/, 3).join(' '));
  const events = historyLines((await localHistory(stack.dataDir)).events)
    .flatMap((line) => /^\d\S+ \S+ +\S+ +(?:! )?(.*)$/.exec(line)?.[1] ?? [])
    .map((text) => text.replace(/ times since [^)]+\)$/, ' times)'));
  return {
    cluster: first.split('  ').at(-1) ?? '',
    state,
    detail,
    notes: lines.slice(0, table).filter(Boolean).toSorted(),
    rows: rows.filter((row) => !/^(sync|backup)/.test(row)).toSorted(),
    failover: /^last failover .*, (\S+ s)$/m.exec(lines.join('\n'))?.[1] ?? '–',
    events: events.slice(-EVENTS).toReversed(),
  };
}

/** Blanks the ages, counters and times that advance in a steady state. */
const withoutFigures = (text: string): string => text.replaceAll(/(?<![a-z]-)\b\d[\d.]*/g, '#');

const steady = ({ detail, notes, ...rest }: Reading): Reading => ({
  ...rest,
  detail: withoutFigures(detail),
  notes: notes.map(withoutFigures),
});

/**
 * Waits until the status has a state, and asserts that the page says the same.
 * @param state matches `LEVEL / STATE / DETAIL / NOTE / NOTE…`, where the level is the page's
 */
export async function assertAgreement(stack: TestStack, page: Page, state: RegExp): Promise<void> {
  let [shown, printed, summary]: [unknown, unknown, string] = ['', '', ''];
  const agree = async (): Promise<boolean> => {
    const terminal = await readTerminal(stack);
    [shown, printed] = [steady(await page.evaluate<Reading>(READ_PAGE)), steady(terminal)];
    const level = await page.textContent('#level');
    summary = [level, terminal.state, terminal.detail, ...terminal.notes].join(' / ');
    return state.test(summary) && isDeepStrictEqual(shown, printed);
  };
  await waitFor('the page to agree', agree, 45_000, 250).catch((error: unknown) => {
    assert.match(summary, state);
    assert.deepEqual(shown, printed);
    throw error;
  });
}
