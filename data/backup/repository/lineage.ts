import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeJson } from '../../../common/system/write-json.ts';
import { upgradePlace } from '../../../common/upgrades/backup-lineage.ts';
import { isAt, type Place, placeOf } from './place.ts';
import type { Snapshot } from './repository.ts';

/*
 * A copy of the working directory has the original's cluster ID, so two processes can upload under
 * one ID. Each upload therefore has a restic tag, which is recorded locally first. An upload with an
 * unrecorded tag is from another installation. See docs/guides/backup.md#copies-of-an-installation.
 */

const FILE = 'lineage.json';
const TAG = /^upload-(\w+)-(\d+)$/;
/** This many recent backup processes stay recorded even if none of their uploads is listed. */
const WRITERS_KEPT = 100;

interface State {
  /** Where the directory was when it last uploaded. */
  readonly place: Place;
  /** The number of uploads that each backup process has begun, by its random name. */
  readonly uploads: Readonly<Record<string, number>>;
  /**
   * The time of the last upload without a tag (Unix ms). Absent until it is known. See
   * common/upgrades/backup-lineage.ts.
   */
  readonly untaggedUntil?: number;
  /** The cluster IDs that this directory has left to another installation. */
  readonly former?: readonly string[];
}

const tagOf = ({ tags = [] }: Snapshot): string | undefined => tags.find((tag) => TAG.test(tag));

/** The record of a working directory's own uploads. */
export class Lineage {
  readonly #path: string;
  readonly #directory: string;
  readonly #writer = `w${randomUUID().slice(0, 8)}`;
  #state: State;

  constructor(directory: string) {
    this.#path = join(directory, FILE);
    this.#directory = directory;
    const stored = existsSync(this.#path)
      ? (JSON.parse(readFileSync(this.#path, 'utf8')) as State)
      : { place: placeOf(directory), uploads: {} };
    this.#state = { ...stored, place: upgradePlace(stored.place, directory, placeOf) };
  }

  /** Whether the directory has been copied or moved. */
  get isElsewhere(): boolean {
    return !isAt(this.#state.place, this.#directory);
  }

  /** Notes the present place. The next upload saves that. */
  settle(): void {
    this.#state = { ...this.#state, place: placeOf(this.#directory) };
  }

  get hasUploaded(): boolean {
    return Object.keys(this.#state.uploads).length > 0;
  }

  /** Whether these snapshots are from an earlier release, and nothing records whose they are. */
  isUnproven(snapshots: readonly Snapshot[]): boolean {
    return this.#state.untaggedUntil === undefined && snapshots.some((one) => !tagOf(one));
  }

  hasLeft(cluster: string): boolean {
    return this.#state.former?.includes(cluster) === true;
  }

  /** Notes that another installation continues this cluster. The next upload saves that. */
  leave(cluster: string): void {
    this.#state = { ...this.#state, former: [...(this.#state.former ?? []), cluster] };
  }

  /** Records that an upload begins. @returns its tag */
  nextTag(): string {
    const { uploads } = this.#state;
    const number = (uploads[this.#writer] ?? 0) + 1;
    this.#state = { ...this.#state, uploads: { ...uploads, [this.#writer]: number } };
    writeJson(this.#path, this.#state);
    return `upload-${this.#writer}-${number}`;
  }

  /** Whether another installation has stored any of a cluster's binlog snapshots. */
  isForked(snapshots: readonly Snapshot[]): boolean {
    const { uploads, untaggedUntil = Infinity } = this.#state;
    const seen = new Set<string>();
    return snapshots.some((snapshot) => {
      const tag = tagOf(snapshot);
      if (tag === undefined) return Date.parse(snapshot.time) > untaggedUntil;
      const [, writer = '', number] = TAG.exec(tag) ?? [];
      // The clone of a running VM continues with the same tags.
      const isRepeated = seen.has(tag);
      seen.add(tag);
      return isRepeated || Number(number) > (uploads[writer] ?? 0);
    });
  }

  /**
   * Notes that these are all binlog snapshots of the cluster, and that it continues them here. Only
   * the next upload saves that, because space is also reclaimed while this directory is full.
   */
  accept(snapshots: readonly Snapshot[]): void {
    const untagged = snapshots.filter((snapshot) => tagOf(snapshot) === undefined);
    const untaggedUntil = untagged.reduce(
      (latest, { time }) => Math.max(latest, Date.parse(time)),
      this.#state.untaggedUntil ?? 0,
    );
    const listed = new Set(snapshots.map((snapshot) => TAG.exec(tagOf(snapshot) ?? '')?.[1]));
    const uploads = Object.entries(this.#state.uploads).filter(
      ([writer], index, all) => listed.has(writer) || index >= all.length - WRITERS_KEPT,
    );
    this.#state = { ...this.#state, uploads: Object.fromEntries(uploads), untaggedUntil };
  }
}
