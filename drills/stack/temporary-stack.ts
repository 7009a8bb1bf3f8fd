import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { until } from '../../common/async/wait.ts';
import type { CacheLayer } from '../../common/names.ts';
import { ROOT } from '../../common/paths.ts';
import { Links } from '../../platform/local/links/links.ts';
import { LINK_SETTING } from '../../platform/local/stack/config.ts';
import { openDataDirectory } from '../../platform/local/stack/data-directory.ts';
import { numbered } from '../../platform/local/stack/layout.ts';
import { hasEnded } from '../harness/cli.ts';
import { DiskFaults } from '../harness/disk-faults.ts';
import { Disks } from '../harness/disks.ts';
import { freePorts, reserveBlocks, reservePorts } from '../harness/ports.ts';
import { CliStack } from '../harness/stack.ts';
import { Latency } from '../production/latency.ts';
import { Clocks } from './clocks.ts';
import { Stack } from './stack.ts';

/** The startup timeout. It allows for downloading the server binaries first. */
const START_MS = 180_000;
const STOP_MS = 45_000;

/**
 * The kind of stack that a drill requires:
 * - `its own stack`: a temporary stack, for example because the drill kills the supervisor
 * - `links`: proxied connections that the drill can cut
 * - `disks`, `clocks`: a separate disk or clock for each MySQL member
 */
export type StackKind = 'its own stack' | 'links' | 'disks' | 'clocks' | 'virtual IP';

/** The options for creating a temporary stack. */
export interface OwnStackOptions {
  readonly needs?: StackKind | undefined;
  readonly cache?: CacheLayer;
  /** The backup repository. By default, backups are off. */
  readonly repository?: string;
  /** The initial number of shards. Default: 1. */
  readonly shards?: number;
  /** The number of shards to reserve ports for. Default: `shards`. */
  readonly maxShards?: number;
  /** Preloads the library with which `--production` adds disk and network latency. */
  readonly production?: boolean;
  /** Preloads the library that makes file operations hang, slow down or fail. */
  readonly hasDiskFaults?: boolean;
  /** Mounts a disk for each member, also for another kind of stack than `disks`. */
  readonly hasDisks?: boolean;
  /** Environment variables that override the stack's settings. */
  readonly settings?: Readonly<Record<string, string>>;
}

interface FaultInjectors {
  readonly links: Links | null;
  readonly disks: Disks | null;
  readonly clocks: Clocks | null;
  readonly latency: Latency | null;
  readonly diskFaults: DiskFaults | null;
}

/** A temporary stack with its own directory and ports. The caller must end or dispose it. */
export class OwnStack extends CliStack implements FaultInjectors {
  readonly links: Links | null;
  readonly disks: Disks | null;
  readonly clocks: Clocks | null;
  readonly latency: Latency | null;
  readonly diskFaults: DiskFaults | null;
  readonly #say: (line: string) => void;

  private constructor(
    dataDir: string,
    { links, disks, clocks, latency, diskFaults }: FaultInjectors,
    env: Readonly<Record<string, string>>,
    say: (line: string) => void,
  ) {
    super(dataDir, env);
    this.links = links;
    this.disks = disks;
    this.clocks = clocks;
    this.latency = latency;
    this.diskFaults = diskFaults;
    this.#say = say;
  }

  get isProduction(): boolean {
    return this.latency !== null;
  }

  /** Prepares a stack without starting it. @param say receives each line of the stack's output */
  static async create(
    {
      needs,
      cache,
      repository = '',
      shards = 1,
      maxShards = shards,
      production = false,
      hasDiskFaults = false,
      hasDisks = needs === 'disks',
      settings,
    }: OwnStackOptions,
    say: (line: string) => void = () => undefined,
  ): Promise<OwnStack> {
    const dataDir = mkdtempSync(join(tmpdir(), 'holdfast-drill-'));
    const basePort = await reserveBlocks(maxShards === 1 ? 1 : maxShards + 1);
    const linkPort = needs === 'links' ? await reservePorts() : undefined;
    const [httpPort] = await freePorts(1);
    const members = numbered('mysql').map(({ name }) => name);
    // Initialize the data directory before adding files, because the stack initializes only an
    // empty directory.
    if (hasDisks || needs === 'clocks' || production || hasDiskFaults) openDataDirectory(dataDir);
    const latency = production ? await Latency.build(dataDir) : null;
    const diskFaults = hasDiskFaults ? await DiskFaults.build(dataDir) : null;
    const clocks = needs === 'clocks' ? await Clocks.open(dataDir, members) : null;
    const disks = hasDisks ? await Disks.open(dataDir, members) : null;
    const links = linkPort === undefined ? null : await Links.open(linkPort, basePort);
    const libraries = [diskFaults, clocks, latency].flatMap((one) => one?.library ?? []);
    const env = {
      PORT: String(httpPort),
      HOLDFAST_BASE_PORT: String(basePort),
      CACHE: cache ?? 'sentinel',
      // Always set these, to override any values in `.env`.
      BACKUP_REPOSITORY: repository,
      HOLDFAST_BACKUP_ENABLED: String(repository !== ''),
      HOLDFAST_DATABASE_ONLY: 'false',
      HOLDFAST_MYSQL_SHARDS: String(shards),
      ...(needs === 'virtual IP' && { HOLDFAST_EDGE_VIRTUAL_IP_ENABLED: 'true' }),
      ...(linkPort !== undefined && { [LINK_SETTING]: String(linkPort) }),
      ...(libraries.length > 0 && { LD_PRELOAD: libraries.join(':') }),
      ...(latency !== null && { LATENCY_FILE: latency.file }),
      ...(diskFaults !== null && { DISK_FAULTS_FILE: diskFaults.file }),
      ...settings,
    };
    return new OwnStack(dataDir, { links, disks, clocks, latency, diskFaults }, env, say);
  }

  /**
   * Starts or restarts the stack.
   * @param checkout the directory of the holdfast checkout to run; defaults to this checkout
   * @throws Error if the stack does not become healthy in time
   */
  async start(signal: AbortSignal, checkout: string = ROOT): Promise<Stack> {
    // The stack has its own process group, so Ctrl-C reaches only the drill. The drill then stops
    // the stack.
    const running = this.launch([], checkout === ROOT ? undefined : join(checkout, 'cli/main.ts'));
    for (const stream of [running.child.stdout, running.child.stderr]) {
      if (stream !== null) createInterface(stream).on('line', this.#say);
    }
    // Stop waiting if the supervisor exits, which can happen even after it has begun to respond.
    const exited = new AbortController();
    running.child.once('exit', () => exited.abort());
    const either = AbortSignal.any([signal, exited.signal]);
    const wait = { what: 'The start of the stack', timeoutMs: START_MS, everyMs: 200 };
    try {
      const stack = await until({ ...wait, signal: either }, () => Stack.find(this.dataDir));
      await stack.waitForHealth(START_MS, either);
      return stack;
    } catch (cause) {
      if (signal.aborted || !hasEnded(running)) throw cause;
      const { stdout, stderr } = await running.ended;
      throw new Error(`The stack exited during startup:\n${stdout}${stderr}`, { cause });
    }
  }

  /** Stops the stack, and keeps its data. Safe to call more than once. */
  async end(): Promise<void> {
    // Thaw the disks first, because a process that is blocked on a frozen disk cannot be killed.
    for (const { name } of numbered('mysql')) this.disks?.thaw(name);
    await this.terminate(STOP_MS);
    this.disks?.close();
    await this.links?.close();
  }

  /** Deletes the stack's data directory. */
  remove(): void {
    rmSync(this.dataDir, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
    this.remove();
  }
}
