import { styleText } from 'node:util';
import { printable } from './printable.ts';
import { plainProgress, type Progress } from './progress.ts';
import { Screen } from './screen.ts';

/** The progress output of a long-running command. */
export interface ProgressDisplay {
  readonly progress: Progress;
  /** Prints a permanent line, which later progress does not overwrite. */
  readonly say: (line: string) => void;
  /** Prints a final result, and starts a new block of progress lines. */
  readonly ready: (text: string) => void;
  /** Restores the terminal. */
  readonly close: () => void;
  /** Undefined when the output is not a terminal. */
  readonly screen?: Screen;
}

/** Redraws progress in place on a terminal, and prints plain lines elsewhere. */
export function progressDisplay(output: NodeJS.WriteStream): ProgressDisplay {
  if (output.isTTY) return onScreen(new Screen(output));
  const write = (line: string): void => void output.write(`${line}\n`);
  return { progress: plainProgress(write), say: write, ready: write, close: () => {} };
}

function onScreen(screen: Screen): ProgressDisplay {
  const topics = new Map<string, string>();
  const show =
    (mark: string) =>
    (topic: string, text: string): void => {
      topics.set(topic, `${mark} ${topic.padEnd('cleaning up'.length)}  ${printable(text)}`);
      screen.draw([...topics.values()]);
    };
  const progress = { busy: show('…'), done: show(styleText('green', '✓')) };
  const say = (line: string): void => {
    screen.draw([line]);
    screen.keep();
  };
  return {
    progress,
    say,
    ready: (text) => {
      progress.done('waiting', text);
      topics.clear();
      screen.keep();
      say('');
    },
    close: () => screen.close(),
    screen,
  };
}
