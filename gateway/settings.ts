import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Variables } from '../common/config/environment.ts';
import {
  passwordVariable,
  readVariables,
  SETTINGS_VARIABLE,
  type GatewayVariables,
} from '../common/deployment/gateway-settings.ts';
import { SHARDS_VARIABLE } from '../common/deployment/shard-names.ts';
import type { Log } from '../common/mysql-client/log.ts';
import { watchDirectory } from '../common/system/watch-directory.ts';

/**
 * The settings files are updated one by one, so a change is applied only after they have been
 * stable for this long.
 */
const SETTLE_MS = 100;

/**
 * Counts the shards that are ready. The platform provides a shard's password only once the shard is
 * ready, so this counts the passwords.
 */
export function shardsIn(variables: Variables): number {
  let count = 1;
  while (variables[passwordVariable(count)] !== undefined) count += 1;
  return count;
}

/** The environment variables, overridden by the files in the settings directory. */
export class LiveSettings {
  /** The settings files in effect, or undefined if there is no settings directory. */
  files: GatewayVariables | undefined;
  readonly #env: Variables;
  #problem = '';

  /**
   * Reads the initial settings.
   * @throws when the settings directory cannot be read
   */
  constructor(env: Variables) {
    this.#env = env;
    this.files = this.#read();
  }

  get variables(): Variables {
    return this.#with(this.files);
  }

  /**
   * Starts watching the settings directory for changes.
   * @param apply called after each change. If `apply` throws, it must leave the old settings in
   * effect
   */
  follow(apply: (variables: Variables) => void, log: Log): void {
    const directory = this.#env[SETTINGS_VARIABLE];
    if (directory !== undefined) watchDirectory(directory, () => void this.#reload(apply, log));
  }

  async #reload(apply: (variables: Variables) => void, log: Log): Promise<void> {
    try {
      const files = this.#read();
      if (!isDeepStrictEqual(files, this.files)) {
        await sleep(SETTLE_MS);
        if (!isDeepStrictEqual(files, this.#read()) || isDeepStrictEqual(files, this.files)) return;
        apply(this.#with(files));
        this.files = files;
        log.info({}, 'The gateway has applied new settings');
      }
      this.#problem = '';
    } catch (error) {
      const { message: cause } = error as Error;
      if (cause !== this.#problem)
        log.warn({ cause }, 'The new settings are not usable. The previous ones stay in effect');
      this.#problem = cause;
    }
  }

  #read(): GatewayVariables | undefined {
    const directory = this.#env[SETTINGS_VARIABLE];
    return directory === undefined ? undefined : readVariables(directory);
  }

  #with(files: GatewayVariables | undefined): Variables {
    if (files === undefined) return this.#env;
    return { ...this.#env, ...files, [SHARDS_VARIABLE]: String(shardsIn(files)) };
  }
}
