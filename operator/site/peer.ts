import { contains, parseGtidSet, subtract, type GtidSet } from '../../common/gtid/set.ts';
import { parseWriter, SITE_USER, type Peer } from '../../common/mysql/sites.ts';
import { readMark, STORED_MARK } from '../../common/mysql/unlogged-mark.ts';
import { EPOCH_TABLE, MEMBER_LOCK } from '../../common/names.ts';
import { everything, responding, type MemberObservation } from '../decide/observation.ts';
import type { Journal } from '../journal.ts';
import type { AdminSession, OpenSession } from '../mysql/session.ts';
import type { Clock, Platform, SiteRecord } from '../ports.ts';
import type { PeerContact, PeerStatus, SiteObservation } from './observation.ts';
import { VARIABLES, variablesIn } from './statements.ts';

const POLL_MS = 500;
/** The first failover after the operator's start waits for at most two of these. */
const TIMEOUT_MS = 2000;
/** A switch, or a failover on the other site, interrupts the polls for less than this. */
const LOST_MS = 10_000;
/** Beyond this many positions, every second one is dropped, so a long lag is measured coarsely. */
const MAX_POSITIONS = 64;

export const PEER_STATEMENT = `SELECT epoch, member, @@global.version AS version,
  server_uuid = @@global.server_uuid AND NOT @@global.read_only AS isPrimary,
  IS_USED_LOCK('${MEMBER_LOCK}') IS NOT NULL AS hasOperator, @@global.server_uuid AS responder,
  NOT EXISTS (SELECT 1 FROM performance_schema.replication_connection_configuration
    WHERE CHANNEL_NAME = '' AND USER = '${SITE_USER}') AS followsPrimary, ${STORED_MARK} AS mark,
  ${VARIABLES}, @@global.gtid_executed AS executed, @@global.gtid_purged AS purged
FROM ${EPOCH_TABLE}`;

export interface PeerAccess {
  readonly open: OpenSession;
  readonly password: string;
  /** The CA certificate (PEM) of the other site's gateway. */
  readonly ca: string;
}

export const connectToPeer = (
  { open, password, ca }: PeerAccess,
  { host, port }: Peer,
): Promise<AdminSession> =>
  open({
    member: { name: 'the other site', host, port, adminPort: port },
    login: { user: SITE_USER, password },
    via: 'clients',
    deadlineMs: TIMEOUT_MS,
    ca,
  });

/**
 * @param members this site's members, as they were before this call
 * @throws DeadlineError or SessionError
 */
export async function readPeer(
  session: AdminSession,
  peer: Peer,
  members: readonly MemberObservation[],
): Promise<PeerStatus> {
  const [row = {}] = await session.query(`${PEER_STATEMENT} WHERE id = ?`, TIMEOUT_MS, [1]);
  const executed = parseGtidSet(String(row['executed']));
  const { site } = parseWriter(String(row['member']));
  const isActive = Number(row['isPrimary']) === 1;
  if (isActive && site !== peer.id) throw new Error('its address leads to an unknown site');
  if (members.some(({ status }) => status !== undefined && status.serverUuid === row['responder']))
    throw new Error("its address leads to this site's own gateway");
  if (!isActive && Number(row['followsPrimary']) === 1)
    throw new Error('a replica responds at its address, as on a read port');
  return {
    epoch: Number(row['epoch']),
    isActive,
    hasOperator: Number(row['hasOperator']) === 1,
    version: String(row['version']).replace(/-.*/, ''),
    generation: readMark((row['mark'] as string | null) ?? '', '').generation,
    variables: variablesIn(row),
    executed,
    purged: parseGtidSet(String(row['purged'])),
    extra: new Map(
      responding(members).map((one) => [
        one.status.serverUuid,
        subtract(everything(one), executed),
      ]),
    ),
  };
}

interface Options extends Omit<PeerAccess, 'ca'> {
  readonly platform: Platform;
  readonly clock: Clock;
  readonly journal: Journal;
  readonly known: () => readonly MemberObservation[];
  readonly nudge: () => void;
}

/** Polls the other site, while there is one. */
export class PeerWatch {
  readonly #options: Options;
  #contact: PeerContact = { kind: 'not polled' };
  #session: AdminSession | undefined;
  /** Defined while the polls fail. */
  #outage: { readonly since: number; isReported: boolean } | undefined;
  /** What the writable site had committed at recent times, oldest first. */
  #positions: readonly { readonly at: number; readonly executed: GtidSet }[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  /** Undefined for an installation that has never had another site. */
  get observation(): SiteObservation | undefined {
    const site = this.#options.platform.sites?.read();
    return site && { ...site, contact: this.#contact };
  }

  /** Polls until the signal is aborted. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { platform, clock } = this.#options;
    if (platform.sites === undefined) return;
    signal.addEventListener('abort', () => this.#session?.end());
    while (!signal.aborted) {
      const { peer } = platform.sites.read() ?? {};
      if (peer === undefined) this.#outage = undefined;
      else await this.#poll(peer, platform.sites);
      await clock.sleep(POLL_MS, signal).catch(() => undefined);
    }
  }

  /**
   * Checks that the other site responds at a new address.
   * @throws Error that says why not
   */
  async probe(peer: Peer, { ca }: SiteRecord): Promise<void> {
    const session = await connectToPeer({ ...this.#options, ca }, peer);
    await readPeer(session, peer, this.#options.known()).finally(session.end);
  }

  /** Call it when the other site's address has changed. */
  forget(): void {
    this.#session?.end();
    this.#contact = { kind: 'unreachable', problem: 'it has not been polled yet' };
  }

  /**
   * For how long the writable site has had a transaction that is not in `executed`.
   * @returns null while the other site is unreachable
   */
  lagSeconds(executed: GtidSet): number | null {
    if (this.#contact.kind !== 'responds') return null;
    const missed = this.#positions.find((position) => !contains(executed, position.executed));
    return missed === undefined ? 0 : Math.round(this.#options.clock.now() - missed.at) / 1000;
  }

  async #poll(peer: Peer, sites: SiteRecord): Promise<void> {
    const { known, nudge } = this.#options;
    try {
      if (this.#session?.alive !== true)
        this.#session = await connectToPeer({ ...this.#options, ca: sites.ca }, peer);
      const members = known();
      const status = await readPeer(this.#session, peer, members);
      this.#contact = { kind: 'responds', status };
      this.#notePosition(status, members);
    } catch (error) {
      this.#session?.end();
      this.#contact = { kind: 'unreachable', problem: (error as Error).message };
    }
    this.#reportOutage();
    nudge();
  }

  #reportOutage(): void {
    const { clock, journal } = this.#options;
    if (this.#contact.kind !== 'unreachable') {
      if (this.#outage?.isReported === true)
        journal.note('SITE_REACHABLE', 'The other site is reachable');
      this.#outage = undefined;
      return;
    }
    this.#outage ??= { since: clock.now(), isReported: false };
    if (this.#outage.isReported || clock.now() - this.#outage.since < LOST_MS) return;
    this.#outage.isReported = true;
    journal.warn('SITE_UNREACHABLE', `The other site is unreachable: ${this.#contact.problem}`);
  }

  #notePosition(peer: PeerStatus, members: readonly MemberObservation[]): void {
    const own = responding(members).map(({ status }) => status);
    const executed = peer.isActive ? peer.executed : own.find((one) => one.source)?.executed;
    if (executed === undefined) return;
    const followers = peer.isActive ? own : [peer];
    // Nobody ever reaches a position that a forced promotion has given up.
    const pending = this.#positions
      .filter((position) => contains(executed, position.executed))
      .filter((position) => followers.some((one) => !contains(one.executed, position.executed)))
      .filter((_, index, all) => all.length < MAX_POSITIONS || index % 2 === 0);
    this.#positions = [...pending, { at: this.#options.clock.now(), executed }];
  }
}
