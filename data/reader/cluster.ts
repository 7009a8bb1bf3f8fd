import { join } from 'node:path';
import { encryptionBy } from '../../common/mysql-client/connections/encryption.ts';
import { quorum, type MemberAddress } from '../../common/mysql/members.ts';
import { readMark, STORED_MARK, type UnloggedMark } from '../../common/mysql/unlogged-mark.ts';
import { EPOCH_TABLE, USERS } from '../../common/names.ts';
import { inspect, type Inspection } from '../backup/members/inspect.ts';
import { passwordOf, type ReaderConfig } from './config.ts';
import type { Vintage } from './vintage.ts';

const POLL_MS = 3000;
const GTID_SET = /^[\w\s:,-]*$/;

/** An account sees its own threads. Only the backup process streams from a replica. */
const STATE = `SELECT epoch, @@global.offline_mode AS isOffline,
  server_uuid = @@global.server_uuid AND NOT @@global.read_only AS isWritable,
  EXISTS (SELECT 1 FROM performance_schema.processlist WHERE USER = '${USERS.replication}'
    AND COMMAND IN ('clone', 'Binlog Dump GTID')) AS isBusy, @@global.server_uuid AS uuid,
  ${STORED_MARK} AS mark
  FROM ${EPOCH_TABLE}`;

/** A member that serves clients. */
export interface Surveyed {
  readonly member: MemberAddress;
  readonly epoch: number;
  readonly isPrimary: boolean;
  /** It is being cloned, or a backup may want to clone it. */
  readonly isBusy: boolean;
  /** Whether it has all of the transactions that the survey asked for. */
  readonly hasAll: boolean;
  readonly mark: UnloggedMark;
}

export interface Comparison {
  /** Whether every one of the transactions is acknowledged, so that no failover can undo it. */
  readonly isAcknowledged: boolean;
  readonly vintage: Vintage;
}

const primaryIn = (survey: readonly Surveyed[]): Surveyed | undefined =>
  survey.find(({ isPrimary }) => isPrimary);

export const vintageOf = (survey: readonly Surveyed[]): Vintage => ({
  generation: primaryIn(survey)?.mark.generation ?? '',
  differedAt:
    survey
      .map(({ mark }) => mark.differedAt ?? '')
      .toSorted()
      .at(-1) ?? '',
});

/** What a reader asks the members. It changes nothing on them. */
export class Cluster {
  readonly #config: ReaderConfig;
  readonly #encryption: Inspection['access']['encryption'];

  constructor(config: ReaderConfig) {
    this.#config = config;
    this.#encryption = encryptionBy(config.ca);
  }

  get access(): Inspection['access'] {
    const { directory } = this.#config;
    const replication = passwordOf(this.#config, USERS.replication);
    return { replication, encryption: this.#encryption, caFile: join(directory, 'members-ca.pem') };
  }

  /** Lists the members that serve in the latest epoch. Empty unless a quorum responds. */
  async survey(gtids = ''): Promise<readonly Surveyed[]> {
    if (!GTID_SET.test(gtids)) throw new Error('A GTID set is malformed.');
    const { members } = this.#config;
    const polls = await Promise.allSettled(members.map((member) => this.#poll(member, gtids)));
    const serving = polls.flatMap((poll) => (poll.status === 'fulfilled' ? poll.value : []));
    const latest = Math.max(...serving.map(({ epoch }) => epoch));
    if (serving.length < quorum(members.length)) return [];
    return serving.filter(({ epoch }) => epoch === latest);
  }

  /** Compares transactions with the primary's. Returns undefined while there is no primary. */
  async compare(gtids: string): Promise<Comparison | undefined> {
    const survey = await this.survey(gtids);
    const first = primaryIn(survey);
    // The member may have been promoted only after it was asked for the transactions.
    const primary = first?.hasAll === false ? primaryIn(await this.survey(gtids)) : first;
    if (primary === undefined || primary.epoch !== first?.epoch) return undefined;
    return { isAcknowledged: primary.hasAll, vintage: vintageOf(survey) };
  }

  /** Whether all members serve, so that none of them needs a donor. */
  isComplete(survey: readonly Surveyed[]): boolean {
    return primaryIn(survey) !== undefined && survey.length === this.#config.members.length;
  }

  executedOn(member: MemberAddress): Promise<string> {
    return inspect(this.#inspection(member), async (query) => {
      const [row] = await query('SELECT @@global.gtid_executed AS executed');
      return String(row?.['executed']);
    });
  }

  #inspection(member: MemberAddress): Inspection {
    return { member, access: this.access, signal: AbortSignal.timeout(POLL_MS) };
  }

  #poll(member: MemberAddress, gtids: string): Promise<readonly Surveyed[]> {
    return inspect(this.#inspection(member), async (query) => {
      // The state is read second. A demoted primary also counts commits that nobody acknowledged.
      const [has] = await query(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 1) AS isLate`);
      const [row] = await query(STATE);
      if (row === undefined || Number(row['isOffline']) === 1) return [];
      return [
        {
          member,
          epoch: Number(row['epoch']),
          isPrimary: Number(row['isWritable']) === 1,
          isBusy: Number(row['isBusy']) === 1,
          hasAll: Number(has?.['isLate']) === 0,
          mark: readMark((row['mark'] as string | null) ?? '', String(row['uuid'])),
        },
      ];
    });
  }
}
