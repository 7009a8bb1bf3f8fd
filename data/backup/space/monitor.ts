import { isAbsolute } from 'node:path';
import type { Archive } from '../binlogs/archive.ts';
import type { BackupEventCode } from '../events.ts';
import type { VolumeView } from '../status.ts';
import { repositoryLimits, type Volume, workLimits } from './limits.ts';
import { volumeOf } from './measure.ts';
import type { Quota } from './quota.ts';
import { reconcileWorkReserve } from './reserve.ts';
import { repositoryWarning, workWarning } from './warnings.ts';

/** The interval between updates of a warning's text, which needs the size of every file. */
const DESCRIBE_MS = 30_000;
/** A warning ends at this multiple of the free space at which it began, so that it does not flap. */
const RECOVERED_FACTOR = 1.1;

export interface MonitorOptions {
  /** Working directory of the backup process. */
  readonly directory: string;
  /** The repository's location. Only a local directory is monitored. */
  readonly location: string;
  readonly archive: Archive;
  /** Takes the place of the repository's volume. */
  readonly quota?: Quota | undefined;
  readonly say: (code: BackupEventCode, text: string) => void;
}

interface Observation extends Pick<VolumeView, 'name' | 'path'> {
  readonly volume: Volume;
  /** Undefined to leave the warning as it is. */
  readonly warnBelow: number | undefined;
  readonly describe: () => Promise<VolumeView['warning']>;
}

/** Measures the volumes that backups use, and warns before one is full. */
export class SpaceMonitor {
  readonly #options: MonitorOptions;
  readonly #views = new Map<VolumeView['name'], VolumeView>();
  readonly #describedAt = new Map<VolumeView['name'], number>();
  #uploadsFailed = false;

  constructor(options: MonitorOptions) {
    this.#options = options;
  }

  get volumes(): readonly VolumeView[] {
    return [...this.#views.values()];
  }

  /** Call this periodically. Never rejects. */
  async poll(state: { readonly isCopying: boolean; readonly uploadsFail: boolean }): Promise<void> {
    const { directory, location, archive, quota } = this.#options;
    if (state.uploadsFail !== this.#uploadsFailed) this.#describedAt.delete('work');
    this.#uploadsFailed = state.uploadsFail;
    await reconcileWorkReserve(directory);
    const work = await volumeOf(directory);
    if (work !== undefined) {
      await this.#record({
        name: 'work',
        path: directory,
        volume: work,
        // A full backup in progress uses the room that the limit is meant to keep for it.
        warnBelow: state.isCopying ? undefined : workLimits(archive.catalog).warnBelow,
        describe: () => workWarning(this.#options, work, state.uploadsFail),
      });
    }
    const volume = isAbsolute(location)
      ? await (quota?.measure() ?? volumeOf(location))
      : undefined;
    if (volume === undefined) return void this.#views.delete('repository');
    await this.#record({
      name: 'repository',
      path: location,
      volume: { ...volume, freeBytes: Math.max(0, volume.freeBytes) },
      warnBelow: state.isCopying ? undefined : repositoryLimits(archive.catalog, volume).warnBelow,
      describe: async () => quota?.warning ?? (await repositoryWarning(location, volume)),
    });
  }

  async #record({ name, path, volume, warnBelow, describe }: Observation): Promise<void> {
    const { say } = this.#options;
    const before = this.#views.get(name)?.warning ?? null;
    let warning = before;
    const now = performance.now();
    if (warnBelow !== undefined) {
      const isOld = now - (this.#describedAt.get(name) ?? -Infinity) >= DESCRIBE_MS;
      if (volume.freeBytes >= warnBelow * (before === null ? 1 : RECOVERED_FACTOR)) warning = null;
      else if (before === null || isOld) {
        warning = await describe();
        this.#describedAt.set(name, now);
      }
    }
    this.#views.set(name, { name, path, ...volume, warning });
    if (before === null && warning !== null)
      say('BACKUP_SPACE_LOW', `${warning.cause} ${warning.remedy}`);
    if (before !== null && warning === null)
      say('BACKUP_SPACE_RECOVERED', `the volume of ${path} has enough free space again`);
  }
}
