import { cpSync, existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { signalGroup } from '../../common/system/processes.ts';
import { onPrimary, type Account } from '../../drills/gateway/database.ts';
import { describeRecoveries } from '../../drills/gateway/recoveries.ts';
import { primaryMovedFrom, primaryOf } from '../../drills/stack/members.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { COMMAND_MS } from './application.ts';
import type { Context, Database, FaultKind, Holdfast, Row } from './row.ts';

const HEAL_MS = 120_000;

/** A running local stack, operated as a user would: by commands and signals. */
export class OperatedStack {
  readonly #context: Context;
  readonly #stack: Stack;
  #reloads = 0;

  constructor(context: Context, stack: Stack) {
    this.#context = context;
    this.#stack = stack;
  }

  readonly holdfast: Holdfast = (...args) =>
    this.#stack.holdfast(
      args,
      AbortSignal.any([this.#context.signal, AbortSignal.timeout(COMMAND_MS)]),
    );

  async createDatabase({ id, also, driver, account: replace }: Row): Promise<Database> {
    const options = also === undefined ? [] : ['--also', also];
    const owner = JSON.parse(
      await this.holdfast('database', 'create', id, '--json', ...options),
    ) as Account;
    const account = (await replace?.(owner, this.holdfast)) ?? owner;
    return {
      ...this.#context,
      account,
      url:
        driver === undefined
          ? account.url
          : await this.holdfast('database', 'url', id, '--for', driver),
      asRoot: (sql) => onPrimary({ ...this.#context, stack: this.#stack }, sql),
    };
  }

  /**
   * Injects a fault, and waits until the stack is healthy again.
   * @param ready awaited just before the fault
   */
  async inject(fault: FaultKind, ready: () => Promise<void>): Promise<void> {
    const stack = this.#stack;
    const { signal } = this.#context;
    const primary = await stack.process(await primaryOf(stack, signal));
    if (primary === null) throw new Error(`The primary was not running before the ${fault}`);
    await ready();
    switch (fault) {
      case 'kill':
        signalGroup(primary.pid, 'SIGKILL');
        await primaryMovedFrom({ stack, signal }, primary.name);
        break;
      case 'switchover':
        await this.holdfast('switchover');
        await primaryMovedFrom({ stack, signal }, primary.name);
        break;
      case 'reload':
        this.#reloads += 1;
        await this.holdfast(
          'reload',
          `--set=gateway.holdSeconds=${45 + this.#reloads}`,
          `--set=mysql.config.max_connections=${300 + this.#reloads}`,
        );
        break;
      case 'password change':
        await this.holdfast('passwords', 'change');
    }
    await stack.waitForHealth(HEAL_MS, signal);
  }

  recoveries(): Promise<string> {
    return describeRecoveries({ ...this.#context, stack: this.#stack });
  }
}

/** Starts a stack with its own ports and data. Afterwards, only its logs remain, in `logs`. */
export async function withStack<T>(
  context: Context,
  { settings, logs }: { readonly settings: Row['settings']; readonly logs: string },
  use: (stack: OperatedStack) => Promise<T>,
): Promise<T> {
  const own = await OwnStack.create({});
  Object.assign(own.env, { HOLDFAST_DATABASE_ONLY: 'true' }, settings);
  try {
    return await use(new OperatedStack(context, await own.start(context.signal)));
  } finally {
    await own.end();
    for (const path of ['gateway-0', 'gateway-1', 'operator'].map(pathsIn(own.dataDir).log))
      if (existsSync(path)) cpSync(path, join(logs, basename(path)));
    own.remove();
  }
}
