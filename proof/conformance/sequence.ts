import { setTimeout as sleep } from 'node:timers/promises';
import { Mutex } from '../../common/async/mutex.ts';
import { Random } from '../random.ts';
import { outside } from '../simulation/run.ts';
import { begin, describeCommand, perform, type Command } from './commands.ts';
import { ModelStage } from './model-stage.ts';
import { nextCommand } from './random-commands.ts';
import { startRealStage, type RealStage } from './real-stage.ts';
import { Viewer, type View } from './view.ts';

/** Until the model's members have done all that they will, simulated ms. */
const SETTLED_MS = 6000;
/** Real members get so long to show the same, ms. */
const SAME_MS = 40_000;
const LOOK_MS = 20;

/** Random commands, always the same for the same seed. */
export interface Sequence {
  readonly seed: number;
  /** How many commands. */
  readonly count: number;
  /** `bad`: members lose data, binlogs and copies as well. */
  readonly states: 'good' | 'bad';
}

/** What came of a sequence of commands. */
export interface Agreement {
  readonly commands: readonly Command[];
  /** What happened, for a person. */
  readonly lines: readonly string[];
  /** undefined where both showed the same throughout. */
  readonly difference: string | undefined;
}

/** One stage starts after the other: two at once might choose the same ports. */
const starts = new Mutex();

/**
 * Gives the same random commands to three real members and to the model, and compares what can be
 * seen after each.
 */
export async function compareSequence(sequence: Sequence): Promise<Agreement> {
  const real = await starts.run(startRealStage);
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
  let views: readonly View[] = await modelViewer.look();
  let difference = await untilSame(views, realViewer);
  for (let number = 1; number <= count && difference === undefined; number += 1) {
    const command = nextCommand(random, { states, seed, number, views });
    commands.push(command);
    const [expected, seen] = await Promise.all([
      outside(() => simulate(model, command)),
      perform(real, command),
    ]);
    lines.push(`${String(number).padStart(3)}  ${describeCommand(command)}: ${seen}`);
    views = await modelViewer.look();
    difference = await untilSame(views, realViewer);
    // Where the machine is busy, a member may do in the end what it did not do by the deadline.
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

/** @returns what still differs after a while; undefined when nothing does */
async function untilSame(views: readonly View[], viewer: Viewer): Promise<string | undefined> {
  const until = performance.now() + SAME_MS;
  for (;;) {
    const real = await viewer.look();
    const different = views.flatMap((view, index) =>
      view.text === real[index]?.text
        ? []
        : [`mysql-${index}\n       real: ${real[index]?.text}\n      model: ${view.text}`],
    );
    if (different.length === 0) return undefined;
    if (performance.now() > until) return different.join('\n');
    await sleep(LOOK_MS);
  }
}
