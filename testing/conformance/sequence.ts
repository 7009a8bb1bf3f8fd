import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { Random } from '../../drills/random.ts';
import { outside } from '../simulation/run.ts';
import { begin, describeCommand, perform, type Command } from './commands.ts';
import { ModelStage } from './model-stage.ts';
import { nextCommand } from './random-commands.ts';
import { startRealStage, type RealStage } from './real-stage.ts';
import { Viewer, type View } from './view.ts';

/** The simulated time that the model gets to reach a steady state. */
const SETTLED_MS = 6000;
/** The timeout for the real members to reach the same state as the model. */
const SAME_MS = 40_000;
const POLL_MS = 20;

/** A sequence of random commands, determined by its seed. */
export interface Sequence {
  readonly seed: number;
  /** The number of commands. */
  readonly count: number;
  /**
   * Which commands are generated. With `bad`, the commands also wipe members, purge binary logs and
   * break appliers.
   */
  readonly states: 'good' | 'bad';
}

/** The result of running a sequence on both MySQL and the model. */
export interface Agreement {
  readonly commands: readonly Command[];
  /** A readable log of the commands and their outcomes. */
  readonly lines: readonly string[];
  /** The first difference between MySQL and the model, or undefined if they always agreed. */
  readonly difference: string | undefined;
}

/** Serializes cluster starts, because concurrent starts could choose the same ports. */
const starts = pLimit(1);

/**
 * Runs the same random commands on three real members and on the model, and compares their
 * observable state after each command.
 */
export async function compareSequence(sequence: Sequence): Promise<Agreement> {
  const real = await starts(startRealStage);
  try {
    return await compare(real, sequence);
  } finally {
    await real.stop();
  }
}

async function compare(real: RealStage, { seed, count, states }: Sequence): Promise<Agreement> {
  const model = new ModelStage(seed);
  const realViewer = new Viewer(real);
  const modelViewer = new Viewer(model);
  await outside(() => {
    model.pass(3000);
    model.finish(() => begin(model));
    model.finish(() => perform(model, { kind: 'write', member: 0, key: 'table' }));
    model.pass(SETTLED_MS);
  });
  await begin(real);
  await real.makeTable();
  await sleep(500);
  await Promise.all([realViewer.begin(), modelViewer.begin()]);
  const random = new Random(seed, 7);
  const [commands, lines]: [Command[], string[]] = [[], []];
  let views: readonly View[] = await modelViewer.poll();
  let difference = await untilSame(views, realViewer);
  for (let number = 1; number <= count && difference === undefined; number += 1) {
    const command = nextCommand(random, { states, seed, number, views });
    commands.push(command);
    const [expected, seen] = await Promise.all([
      outside(() => simulate(model, command)),
      perform(real, command),
    ]);
    lines.push(`${String(number).padStart(3)}  ${describeCommand(command)}: ${seen}`);
    views = await modelViewer.poll();
    difference = await untilSame(views, realViewer);
    // On a busy machine, a command can time out on real MySQL and still succeed. So ignore the
    // timeout if the real members end up in the same state as the model.
    const isLate = seen === 'no response' && expected === 'ok' && difference === undefined;
    if (expected !== seen && !isLate)
      difference =
        `MySQL returned ${seen}, the model ` +
        `${expected}${difference === undefined ? '' : `\n${difference}`}`;
  }
  return { commands, lines, difference };
}

function simulate(model: ModelStage, command: Command): string {
  const outcome = model.finish(() => perform(model, command));
  model.pass(SETTLED_MS);
  return outcome;
}

/**
 * Polls the real members until they match the model.
 * @returns the differences that remain at the timeout, or undefined if they match
 */
async function untilSame(views: readonly View[], viewer: Viewer): Promise<string | undefined> {
  const until = performance.now() + SAME_MS;
  for (;;) {
    const real = await viewer.poll();
    const different = views.flatMap((view, index) =>
      view.text === real[index]?.text
        ? []
        : [`mysql-${index}\n       real: ${real[index]?.text}\n      model: ${view.text}`],
    );
    if (different.length === 0) return undefined;
    if (performance.now() > until) return different.join('\n');
    await sleep(POLL_MS);
  }
}
