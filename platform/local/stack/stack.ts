import type { Server } from 'node:http';
import { backupMode } from '../../../common/config/sections/backup.ts';
import { TIERS } from '../../../common/config/sections/counts.ts';
import { operatorToken } from '../../../common/deployment/operator-api.ts';
import { furtherShards } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { identify } from '../../../common/system/processes.ts';
import type { FollowerSupervisor } from '../../../data/migrate/process/supervisor.ts';
import { runInline } from '../../maintenance/inline.ts';
import { scale } from '../../maintenance/scale/operation.ts';
import { addShards } from '../../maintenance/shards/operation.ts';
import { switchoverCommand } from '../../maintenance/switchover.ts';
import type { ProcessKind } from '../../status/process.ts';
import type { StackStatus } from '../../status/view.ts';
import { recordSettings } from '../backup/settings-file.ts';
import { sendToOperator } from '../commands/running.ts';
import { createAtReload } from '../databases/declared.ts';
import { followCertificate } from '../edge.ts';
import { gatewayAddress } from '../gateway.ts';
import { gatewayCaFile } from '../gateway/tls.ts';
import { StackHistory } from '../history/record.ts';
import { localInstallation } from '../installation.ts';
import type { Links } from '../links/links.ts';
import { Cuts } from '../links/partitions.ts';
import { publishRedisAddresses } from '../redis/addresses.ts';
import { ShardStacks, type BringUp } from '../shards/additional-shards.ts';
import { checkShards } from '../shards/config.ts';
import { LocalShards } from '../shards/growth.ts';
import { shardDirectory, storedShards } from '../shards/paths.ts';
import { hasJoined } from '../shards/status.ts';
import type { SupervisorEventCode } from '../supervisor/events.ts';
import { Supervisor } from '../supervisor/supervisor.ts';
import { checkPrograms } from '../upgrade/releases.ts';
import { activity, watchHistory } from './activity.ts';
import type { LocalConfig } from './config.ts';
import { serveControl } from './control-server.ts';
import { openDashboard } from './dashboard.ts';
import { readSecrets } from './data-directory.ts';
import { loginFile } from './file-store.ts';
import { localKeeper, superviseFollower } from './follower.ts';
import type { Host } from './host.ts';
import { pathsIn, portsFrom } from './layout.ts';
import { Maintenance } from './maintenance.ts';
import {
  prepareBackups,
  reloadedParts,
  validateForMembers,
  type ReloadReport,
  type ReloadRequest,
} from './reload.ts';
import { rollOut } from './rollout.ts';
import { storeCounts } from './scaled-counts.ts';
import { runStep } from './setup-step.ts';
import { stackSpecs } from './specs.ts';
import type { StackDependencies } from './specs/dependencies.ts';
import { setupLaunches } from './specs/programs.ts';
import { wholeStatus } from './status.ts';

/** The state of a stack that has been started. */
interface Running {
  readonly supervisor: Supervisor;
  readonly parts: StackDependencies;
}

type Report = (step: string) => void;
type Send = (report: ReloadReport) => void;

/** A stack that this process supervises. */
export class Stack {
  readonly config: LocalConfig;
  readonly dataDir: string;
  /** Lines to show once the stack is ready. */
  readonly warnings: string[] = [];
  readonly #startedAt = new Date();
  #supervisor: Supervisor | undefined;
  #history: StackHistory | undefined;
  #server: Server | undefined;
  /** The configuration, secrets and programs with which the processes were last configured. */
  #parts: StackDependencies | undefined;
  /** The reload that is in progress. */
  #change: Promise<string> | undefined;
  /** The process that the reload is replacing. */
  #updating: string | undefined;
  #isSetUp = false;
  /** The status request in flight, which concurrent callers share. */
  #asked: Promise<StackStatus> | undefined;
  #readySeconds: number | null = null;
  readonly #stopping = new AbortController();
  readonly #shards: ShardStacks;
  readonly #growth: LocalShards;
  readonly #maintenance: Maintenance;
  readonly #follower: FollowerSupervisor;

  /**
   * Creates the stack without starting any process.
   * @param bringUp starts an additional shard
   */
  constructor(config: LocalConfig, dataDir: string, bringUp: (options: BringUp) => Promise<Stack>) {
    this.config = config;
    this.dataDir = dataDir;
    this.#maintenance = new Maintenance(dataDir);
    this.#follower = localKeeper(dataDir, config.basePort);
    this.#shards = new ShardStacks(dataDir, bringUp, this.#stopping.signal);
    this.#growth = new LocalShards(() => this.host, this.#shards);
  }

  /** The API's base URL, without a path; empty with `databaseOnly`. */
  get url(): string {
    return this.config.settings.databaseOnly ? '' : `http://${LOOPBACK}:${this.config.httpPort}`;
  }

  /**
   * Serves the dashboard.
   * @param links if given, the dashboard can partition processes
   * @returns a function that stops the dashboard
   */
  openPage(worker: string, links: Links | undefined): Promise<() => Promise<void>> {
    const { supervisor: statusPort, page: dashboardPort } = portsFrom(this.config.basePort);
    const pidOf = (part: string): number | null =>
      this.#supervisor?.processes.find(({ name }) => name === part)?.pid ?? null;
    const cuts = links === undefined ? undefined : new Cuts(links, pidOf);
    const { dataDir, url } = this;
    const mode = this.config.settings.local.dashboard;
    return openDashboard({
      worker,
      data: { dataDir, statusPort, dashboardPort, url, canCut: cuts !== undefined, mode },
      say: (text) => this.say('DASHBOARD_FAILED', text),
      cut: ({ part, isCut }) => cuts?.set(part, isCut),
    });
  }

  /**
   * Starts the control API and writes `supervisor.json`. No server process is started yet.
   * @throws Problem if the port is in use or the file cannot be written
   */
  async open(): Promise<void> {
    const statusPort = portsFrom(this.config.basePort).supervisor;
    this.#server = await serveControl(statusPort, {
      status: () => this.status(),
      token: () => operatorToken(readSecrets(pathsIn(this.dataDir).secrets).mysql.supervisor),
      reload: (request, send) =>
        this.#exclusively((running) => this.#reload(running, request, send)),
      checkUpgrade: (to) => checkPrograms(this.#running.parts, to),
      writeRecord: this.#maintenance.write,
      migration: () => this.#follower.report(),
      writeLogins: loginFile(this.dataDir).write,
    });
    const self = identify(process.pid);
    if (self === undefined) throw new Error('Reading the start time of this process failed.');
    const { record: recordPath, log } = pathsIn(this.dataDir);
    this.#supervisor = new Supervisor({
      self,
      statusPort,
      recordPath,
      logFile: log('supervisor'),
      onActivity: () => activity.notify(),
    });
    watchHistory(this.dataDir, this.#stopping.signal);
    this.#history = new StackHistory(this.dataDir, this.#supervisor);
  }

  /** Starts all processes, and the schema migration. */
  start(parts: StackDependencies): void {
    this.#parts = parts;
    storeCounts(parts.config, this.dataDir);
    recordSettings(this.dataDir, parts.config);
    if (!parts.config.settings.databaseOnly) this.#prepareApi(parts);
    for (const spec of stackSpecs(parts)) this.#supervisor?.start(spec);
    const setups = Object.entries(setupLaunches(parts)).map(([what, launch]) =>
      runStep({
        what,
        launch: () => launch,
        isEndless: true,
        logFile: pathsIn(this.dataDir).log('migrations'),
        report: (text) => this.say('SCHEMA_MIGRATION', text),
        signal: this.#stopping.signal,
      }),
    );
    // Rejections can be ignored here: the setup steps retry forever, and reject only when the stack
    // stops.
    void Promise.allSettled(setups).then(() => (this.#isSetUp = true));
  }

  #prepareApi(parts: StackDependencies): void {
    publishRedisAddresses(parts.config, this.dataDir);
    void followCertificate(this.dataDir, () => (this.#parts ?? parts).config.settings, {
      report: (code, text) => this.say(code, text),
      signal: this.#stopping.signal,
    });
  }

  /**
   * Whether the primary has its schema and time zones, and at least one gateway runs if any are
   * configured.
   */
  get servesSql(): boolean {
    const gateways = (this.#supervisor?.processes ?? []).filter(({ kind }) => kind === 'gateway');
    const isReachable = gateways.length === 0 || gateways.some(({ state }) => state === 'running');
    return this.#isSetUp && isReachable;
  }

  get isReady(): boolean {
    return this.#readySeconds !== null;
  }

  get #running(): Running {
    const supervisor = this.#supervisor;
    const parts = this.#parts;
    if (!parts || !supervisor) throw new Error('The stack has not been started.');
    return { supervisor, parts };
  }

  get host(): Host {
    return {
      dataDir: this.dataDir,
      supervisor: this.#running.supervisor,
      parts: () => this.#running.parts,
      commit: (parts) => (this.#parts = parts),
      status: () => this.status(),
      shard: (shard) => this.#shards.stack(shard)?.host,
      shards: this.#growth,
      signal: this.#stopping.signal,
    };
  }

  /**
   * Starts the maintenance reconciler. Call it only on shard 0, because one reconciler serves all
   * shards.
   */
  startReconciler(): void {
    superviseFollower(this.#follower, this.host);
    this.#maintenance.start({
      installation: localInstallation(this.host),
      log: (text) => this.say('MAINTENANCE', text),
      signal: this.#stopping.signal,
    });
  }

  /** Starts the processes of the additional shards that exist in the data directory. */
  async startShards(report: Report): Promise<void> {
    for (const shard of furtherShards(storedShards(this.dataDir)))
      await this.#shards.start(this.#running.parts, shard, report);
  }

  /**
   * Runs the schema migrations on all shards, and adds shards up to `mysql.shards`, including any
   * whose addition was interrupted.
   */
  async growShards(report: Report): Promise<void> {
    const { shards } = this.#running.parts.config.settings.mysql;
    const count = Math.max(shards, storedShards(this.dataDir));
    // Use the timeout of `addShards` only if a shard is new. If all shards are already in use, wait
    // for them without a timeout, as startup does for shard 0.
    const isInUse = hasJoined(shardDirectory(this.dataDir, count - 1));
    const operation = isInUse ? { ...addShards, timeoutMs: Infinity } : addShards;
    await runInline(operation, { kind: 'shards', count }, this.#inline('shards', report));
  }

  /**
   * Applies a reloaded configuration to an additional shard.
   * @returns the number of processes that changed
   */
  async reconfigure(config: LocalConfig, report: Report): Promise<number> {
    let count = 0;
    await this.#exclusively(async ({ parts }) => {
      await validateForMembers(parts, config);
      const backupPassword = prepareBackups(this.dataDir, config, report);
      count = await this.#rollOut({ ...parts, config, backupPassword }, report);
      return 'Reloaded.';
    });
    return count;
  }

  async #exclusively(change: (running: Running) => Promise<string>): Promise<string> {
    if (this.#change !== undefined || !this.isReady) {
      const text = 'The stack is still starting, or another reload is in progress. Retry later.';
      throw new Problem(text, { code: 'OPERATION_REFUSED' });
    }
    this.#change = this.#maintenance
      .exclusively(() => change(this.#running))
      .finally(() => (this.#change = undefined));
    return await this.#change;
  }

  async #reload(running: Running, request: ReloadRequest, send: Send): Promise<string> {
    const parts = await reloadedParts(running.parts, request, send);
    const stored = storedShards(this.dataDir);
    const { shards } = parts.config.settings.mysql;
    checkShards(this.dataDir, parts.config);
    if (shards < Math.min(stored, running.parts.config.settings.mysql.shards))
      send({ warning: `mysql.shards is ${shards}, but all ${stored} stay: none can be removed.` });
    const report = (step: string): void => send({ step });
    // Scale to the new process counts first, but keep the old values of all other settings. The
    // rolling update below applies the other settings, because it can roll back a bad setting and
    // scaling cannot.
    const isScaled = await this.#scaleTo(parts.config, report);
    const count = (await this.#rollOut(parts, report)) + (await this.#shards.reload(parts, report));
    recordSettings(this.dataDir, parts.config);
    const isGrown = shards > 1 && !hasJoined(shardDirectory(this.dataDir, shards - 1));
    if (isGrown) await this.growShards(report);
    await createAtReload(this.host, report);
    if (count > 0) return `Reloaded. Processes updated: ${count}.`;
    if (isScaled || isGrown) return 'Reloaded. The process counts changed.';
    const { ignoredFile } = parts.config;
    return ignoredFile === undefined
      ? 'All processes are up to date.'
      : `No process was changed, and ${ignoredFile} was not applied. Add "local" to its platforms, and run npx holdfast reload again.`;
  }

  async #rollOut(parts: StackDependencies, report: Report): Promise<number> {
    const count = await rollOut(stackSpecs(parts), {
      supervisor: this.#running.supervisor,
      status: () => this.status(),
      switchover: async () => {
        if (parts.upgrade?.isFinished !== false)
          return await sendToOperator(this.dataDir, switchoverCommand());
        const text =
          'The primary cannot be restarted during an upgrade of MySQL. Finish or undo that with npx holdfast upgrade-mysql, then reload again.';
        throw new Problem(text, { code: 'OPERATION_REFUSED' });
      },
      report: (step) => {
        this.say('CONFIG_RELOAD', `reload: ${step}`);
        report(step);
      },
      onUpdate: (name) => (this.#updating = name),
      signal: this.#stopping.signal,
    }).finally(() => (this.#updating = undefined));
    storeCounts(parts.config, this.dataDir);
    this.#parts = parts;
    return count;
  }

  /**
   * Scales each tier to its configured process count. The readers are left to the rollout, so that a
   * new one starts with the new settings.
   * @returns whether any count changed
   */
  async #scaleTo({ counts, configuredCounts }: LocalConfig, report: Report): Promise<boolean> {
    const old = this.#running.parts.config;
    const tiers = TIERS.filter((tier) => tier !== 'reader' && counts[tier] !== old.counts[tier]);
    if (tiers.length === 0) return false;
    const changed = Object.fromEntries(tiers.map((tier) => [tier, counts[tier]]));
    await runInline(scale, { kind: 'scale', counts: changed }, this.#inline('scale', report));
    const { parts } = this.#running;
    const applied = { ...configuredCounts, reader: old.configuredCounts.reader };
    this.#parts = { ...parts, config: { ...parts.config, configuredCounts: applied } };
    storeCounts(this.#parts.config, this.dataDir);
    return true;
  }

  #inline(kind: string, report: Report): Parameters<typeof runInline>[2] {
    return {
      installation: localInstallation(this.host),
      report: (step) => {
        this.say('SCALE', `${kind}: ${step}`);
        report(step);
      },
      signal: this.#stopping.signal,
    };
  }

  /**
   * Notes that the first write has succeeded.
   * @returns how long the start took, such as `ready in 7.1 s`
   */
  ready(): string {
    const seconds = (Date.now() - this.#startedAt.getTime()) / 1000;
    this.#readySeconds = seconds;
    this.#supervisor?.enableSelfTests();
    const text = `ready in ${seconds.toFixed(1)} s`;
    this.say('STACK_READY', text);
    return text;
  }

  status(): Promise<StackStatus> {
    this.#asked ??= this.#status().finally(() => (this.#asked = undefined));
    return this.#asked;
  }

  async #status(): Promise<StackStatus> {
    const { settings } = (this.#parts ?? this).config;
    const { databaseOnly, edge } = settings;
    const gateway = gatewayAddress(this.config.settings);
    const known = {
      url: this.url,
      ...(databaseOnly && { databaseOnly }),
      ...(backupMode(settings) === 'built-in' && { builtInBackups: true as const }),
      ...(gateway && { gateway: { ...gateway, caFile: gatewayCaFile(this.dataDir, settings) } }),
      dataDir: this.dataDir,
      basePort: this.config.basePort,
      pid: process.pid,
      startedAt: this.#startedAt.toISOString(),
      readySeconds: this.#readySeconds,
      stopping: this.#stopping.signal.aborted,
      ...(this.#updating !== undefined && { updating: this.#updating }),
      processes: this.#supervisor?.processes ?? [],
      events: this.#supervisor?.events ?? [],
    };
    const { password } = readSecrets(pathsIn(this.dataDir).secrets).redis;
    const own = wholeStatus(known, password, databaseOnly ? undefined : edge.virtualIp);
    const [status, shards] = await Promise.all([own, this.#shards.views(own)]);
    const migration = await this.#follower.report();
    return {
      ...status,
      ...(shards && { shards }),
      ...(migration !== undefined && { migration }),
      ...(await this.#maintenance.status()),
    };
  }

  /** Logs an event that is attributed to the supervisor itself. */
  say(code: SupervisorEventCode, text: string): void {
    this.#supervisor?.say('supervisor', code, text);
  }

  /** Stops all processes in order. A second call waits for the same shutdown. */
  async stop(onStop: (kind: ProcessKind) => void): Promise<void> {
    this.#stopping.abort(new Error('The stack stops'));
    this.#history?.stopPolling();
    await this.#supervisor?.stop((kind) => {
      // The other shards stop together with shard 0's MySQL, when the web processes have already
      // drained.
      if (kind === 'mysql') this.#shards.stop().catch(() => undefined);
      onStop(kind);
    });
    await Promise.all([this.#shards.stop(), this.#history?.close()]);
    this.#server?.close();
    this.#server?.closeAllConnections();
  }
}
