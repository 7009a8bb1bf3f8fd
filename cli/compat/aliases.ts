import { UsageError } from '../../common/terminal/command.ts';
import { createProgram } from '../program.ts';
import { wordsOf, type Word } from './command-line.ts';

/*
 * Translates command lines of release 0.1.0 to the current syntax. If a command line is also valid
 * in release 0.2.0, the 0.2.0 meaning applies. docs/guides/upgrade.md lists these aliases.
 */

/** A command line in current syntax. */
export interface Translation {
  readonly args: readonly string[];
  /** Environment variables to set. */
  readonly env: Readonly<Record<string, string>>;
  /** One deprecation notice for each alias that was used. */
  readonly hints: readonly string[];
  /** The file to write the JSON report to, from the old `--json FILE`. */
  readonly reportFile?: string;
  /** The directory to write the JSON report to, from the old `bench --out DIR`. */
  readonly reportDirectory?: string;
}

type Environment = Readonly<Record<string, string | undefined>>;

const NPM_SCRIPTS = new Set([
  'status',
  'logs',
  'reset',
  'mysql',
  'switchover',
  'operator',
  'failover',
  'footprint',
  'simulate',
  'conformance',
  'seed',
  'drill',
  'history',
  'chaos',
  'bench',
]);

/** Without a preceding `--`, npm consumes these options and reports them in the environment. */
const CONSUMED_BY_NPM = new Map([
  ['status', { variable: 'npm_config_json', option: '--json' }],
  ['logs', { variable: 'npm_config_force', option: '--follow' }],
  ['failover', { variable: 'npm_config_accept_loss', option: '--accept-loss' }],
]);

const NODE_OPTIONS = [
  'node-kill',
  'node-start',
  'node-cut',
  'node-heal',
  'node-pause',
  'node-resume',
  'api-stop',
  'api-start',
];

const REMOVED_BENCHMARKS = new Map([
  ['data', 'bench backup'],
  ['memory', 'footprint'],
  ['operator', 'footprint'],
  ['page-koa', 'bench page-redis'],
  ['post-relay-sync', 'bench post-16'],
  ['processes', 'bench page-redis'],
  ['property-mysql', 'bench page-mysql'],
  ['start', 'measure stack'],
]);

/** A translation in progress. Each original argument is replaced by zero or more new ones. */
interface Draft {
  command: string;
  readonly commandWord: Word;
  readonly operands: readonly Word[];
  readonly options: readonly Word[];
  readonly args: (readonly string[])[];
  readonly env: Record<string, string>;
  readonly hints: string[];
  readonly reports: { reportFile?: string; reportDirectory?: string };
  /** Whether one of holdfast's own npm scripts runs this command. */
  readonly isNpmScript: boolean;
}

/**
 * Translates a command line of release 0.1.0 to the current syntax.
 * @throws UsageError when an alias is used incorrectly, or cannot be translated
 */
export async function translate(args: readonly string[], env: Environment): Promise<Translation> {
  const draft = draftOf(args, env);
  if (draft === undefined) return { args, env: {}, hints: [] };
  const script = draft.command;
  if (script === 'help') help(draft);
  if (script === 'operator') operator(draft);
  if (script === 'mysql') mysql(draft, args);
  if (script === 'drill' || script === 'chaos') await drill(draft);
  if (script === 'bench') bench(draft);
  if (draft.isNpmScript) npmScript(draft, script, env);
  const { hints, reports } = draft;
  return { args: draft.args.flat(), env: draft.env, hints, ...reports };
}

function draftOf(args: readonly string[], env: Environment): Draft | undefined {
  const program = createProgram();
  const isOperand = ({ option }: Word): boolean => option === undefined;
  const commandWord = wordsOf(args, [program]).find(isOperand);
  if (commandWord?.value === undefined) return undefined;
  const command = commandWord.value;
  const commands = [program, ...program.commands.filter((one) => one.name() === command)];
  const words = wordsOf(args, commands, [...NODE_OPTIONS, 'load', 'out', 'minutes', 'seed']);
  return {
    command,
    commandWord,
    operands: words.filter(isOperand).slice(1),
    options: words.filter((word) => !isOperand(word)),
    args: args.map((arg) => [arg]),
    env: {},
    hints: [],
    reports: {},
    isNpmScript:
      NPM_SCRIPTS.has(command) &&
      env['npm_package_name'] === 'holdfast' &&
      env['npm_lifecycle_event'] === command,
  };
}

function remove({ args }: Draft, { index, length }: Word): void {
  for (let at = index; at < index + length; at += 1) args[at] = [];
}

const deprecate = ({ hints }: Draft, old: string, remedy: string): void =>
  void hints.push(`"${old}" is deprecated. ${remedy}.`);

const optionsNamed = ({ options }: Draft, ...names: readonly string[]): readonly Word[] =>
  options.filter(({ option }) => option !== undefined && names.includes(option));

function valueOf({ option, value }: Word): string {
  if (value === undefined || value.startsWith('--')) {
    throw new UsageError(`The option --${option} requires a value.`);
  }
  return value;
}

/** Makes an operand the command, so that `operator pause` becomes `pause`. */
function promote(draft: Draft, operand: Word): void {
  const command = operand.value ?? '';
  if (!draft.isNpmScript) {
    deprecate(draft, `${draft.command} ${command}`, `Use "npx holdfast ${command}"`);
  }
  draft.command = command;
  draft.args[draft.commandWord.index] = [command];
  remove(draft, operand);
}

function npmScript(draft: Draft, script: string, env: Environment): void {
  deprecate(draft, `npm run ${script}`, `Use "npx holdfast ${draft.command}"`);
  // `npm run` can swallow the --data option instead of passing it on. program.ts detects that
  // mistake only if `npm_lifecycle_event` equals the command name, so set the variable to the
  // translated name.
  draft.env['npm_lifecycle_event'] = draft.command;
  const consumed = CONSUMED_BY_NPM.get(script);
  if (consumed !== undefined && env[consumed.variable] === 'true') {
    draft.args[draft.commandWord.index] = [script, consumed.option];
  }
}

function help(draft: Draft): void {
  remove(draft, draft.commandWord);
  draft.args.push(['--help']);
  deprecate(draft, 'help', 'Use "npx holdfast --help"');
}

function operator(draft: Draft): void {
  const [action] = draft.operands;
  if (action?.value === 'pause' || action?.value === 'resume') {
    promote(draft, action);
  } else if (optionsNamed(draft, 'help', 'h').length > 0) {
    draft.command = '--help';
    draft.args.splice(0, Infinity, ['--help']);
  } else {
    throw new UsageError(
      'The operator command requires pause or resume. ' +
        'Run "npx holdfast pause" or "npx holdfast resume".',
    );
  }
}

/**
 * The MySQL client's `-n` collides with holdfast's `-n NAMESPACE`. When no namespace follows, `-n`
 * is passed to the client as `--unbuffered`.
 */
function mysql(draft: Draft, args: readonly string[]): void {
  const isLocal = optionsNamed(draft, 'target').at(-1)?.value !== 'kubernetes';
  for (const { index, value = '-' } of optionsNamed(draft, 'namespace')) {
    const [, combined] = /^-n(.*)$/.exec(args[index] ?? '') ?? [];
    if (combined === undefined || !(combined === '' ? value.startsWith('-') : isLocal)) continue;
    draft.args[index] = combined === '' ? ['--unbuffered'] : ['--unbuffered', `-${combined}`];
    deprecate(draft, 'mysql -n', 'Use --unbuffered');
  }
}

async function drill(draft: Draft): Promise<void> {
  for (const word of optionsNamed(draft, ...NODE_OPTIONS)) {
    const variable = `HOLDFAST_${word.option}`.toUpperCase().replace('-', '_');
    draft.env[variable] = valueOf(word);
    remove(draft, word);
    deprecate(draft, `--${word.option}`, `Set the environment variable ${variable}`);
  }
  const fileOperand = await jsonFile(draft);
  const [first] = draft.operands.filter((operand) => operand !== fileOperand);
  if (draft.command !== 'drill') return;
  if (first?.value === 'chaos') promote(draft, first);
  if (first?.value === 'list') list(draft);
}

/**
 * Translates the old `--json FILE`. `--json` takes no value since 0.2.0, so the next argument is
 * treated as a file only if it cannot be the name of a drill.
 * @returns the operand that was taken as the file
 */
async function jsonFile(draft: Draft): Promise<Word | undefined> {
  const option = optionsNamed(draft, 'json').at(-1);
  if (option === undefined) return undefined;
  const next = draft.operands.find(({ index }) => index === option.index + 1);
  const isFile =
    option.value === undefined &&
    next !== undefined &&
    (draft.command === 'chaos' || (draft.operands.length > 1 && !(await isDrillOperand(next))));
  const file = isFile ? next.value : option.value;
  if (file === undefined) return undefined;
  draft.reports.reportFile = file;
  remove(draft, { ...option, length: isFile ? 2 : 1 });
  deprecate(draft, `--json ${file}`, `Redirect the output instead: --json > ${file}`);
  return isFile ? next : undefined;
}

async function isDrillOperand({ value = '' }: Word): Promise<boolean> {
  const { SCENARIOS } = await import('../../drills/scenarios.ts');
  const { CLUSTER_SCENARIOS } = await import('../../drills/kubernetes/scenarios.ts');
  return (
    ['all', 'list', 'chaos'].includes(value) ||
    [...SCENARIOS, ...CLUSTER_SCENARIOS].some(({ name }) => name === value)
  );
}

function list(draft: Draft): void {
  for (const operand of draft.operands) remove(draft, operand);
  deprecate(draft, `${draft.command} list`, `Use "npx holdfast ${draft.command}"`);
}

function bench(draft: Draft): void {
  const oldOptions = optionsNamed(draft, 'load', 'out');
  for (const word of oldOptions) {
    const value = valueOf(word);
    remove(draft, word);
    if (word.option === 'out') {
      draft.reports.reportDirectory = value;
      deprecate(draft, 'bench --out', 'It writes JSON but no chart. Redirect the output instead');
    } else if (['auto', 'wrk', 'autocannon'].includes(value)) {
      deprecate(draft, 'bench --load', 'It is ignored: the load generator is always wrk');
    } else {
      throw new UsageError(`Unknown load generator ${JSON.stringify(value)}. Omit --load.`);
    }
  }
  const names = draft.operands.map(({ value = '' }) => value);
  if (names.includes('list')) return list(draft);
  const name = names.find((one) => REMOVED_BENCHMARKS.has(one));
  if (name !== undefined) {
    throw new UsageError(
      `The benchmark "${name}" was removed in 0.2.0. ` +
        `The closest replacement is "npx holdfast ${REMOVED_BENCHMARKS.get(name)}".`,
    );
  }
  // Without a benchmark name, 0.1.0 ran all benchmarks, whereas later releases only list them.
  // Translate a call in the old style to `bench all`.
  if (names.length === 0 && (draft.isNpmScript || oldOptions.length > 0)) {
    draft.args[draft.commandWord.index] = ['bench', 'all'];
    deprecate(draft, 'bench without a name', 'Use "npx holdfast bench all" to run all benchmarks');
  }
}
