import { setTimeout as sleep } from 'node:timers/promises';
import type { Session } from '../../common/mysql-client/connections/connections.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { MAX_GATEWAYS } from '../../common/names.ts';
import { coalesced } from '../coalesced.ts';
import { whilePrimary } from '../members/primary.ts';

const POLL_MS = 20;
/** Migrations run DDL in bursts, so a gateway polls between heartbeats for this long after one. */
const BURST_MS = 1000;
/** Bounds the wait for other gateways. A frozen one loses its locks sooner. */
const WAIT_SECONDS = 10;

/** The announcing connection holds this lock. Its connection ID identifies the announcement. */
const ANNOUNCEMENT_LOCK = 'holdfast.definition';
export const ANNOUNCER = `IS_USED_LOCK('${ANNOUNCEMENT_LOCK}') AS announcer`;
/** Each gateway holds such a lock on its heartbeat connection. */
export const listenerLock = (index: number): string => `holdfast.listens.${index}`;
const receiptLock = (index: number, announcer: number | 'CONNECTION_ID()'): string =>
  `CONCAT('holdfast.listed.${index}.', ${announcer})`;

/**
 * Keeps all gateways' cached definitions current, after DDL that changes how they must treat later
 * statements. Such DDL is rare, so its response waits and no other statement has to.
 */
export class Announcements {
  readonly #topology: Topology;
  readonly #index: number;
  readonly #reload: () => Promise<void>;

  /** @param reload replaces or invalidates this gateway's cached definitions, and never rejects */
  constructor(topology: Topology, index: number, reload: () => Promise<void>) {
    [this.#topology, this.#index, this.#reload] = [topology, index, reload];
  }

  /**
   * Waits until every gateway has reloaded its definitions. Never rejects: a gateway that misses the
   * announcement relies on its periodic listing, and lists again after a failover.
   */
  readonly announce = coalesced(async (): Promise<void> => {
    await Promise.all([this.#reload(), this.#tellOthers().catch(() => undefined)]);
  });

  /**
   * Returns the function that a heartbeat connection calls with each reading of
   * {@link ANNOUNCER}. The function does not delay the heartbeat.
   */
  listenOn(session: Session): (announcer: unknown) => void {
    let heard = 0;
    let isBusy = false;
    const isNew = (announcer: unknown): boolean =>
      Boolean(announcer) && Number(announcer) !== heard;
    const confirm = async (announcer: number): Promise<void> => {
      await this.#reload();
      const [before, now] = [heard, announcer].map((id) => receiptLock(this.#index, id));
      await session.send(`DO RELEASE_LOCK(${before}), GET_LOCK(${now}, 0)`);
      heard = announcer;
    };
    const follow = async (first: unknown): Promise<void> => {
      for (let announcer = first, endsAt = Infinity; performance.now() < endsAt;) {
        if (isNew(announcer)) {
          await confirm(Number(announcer));
          endsAt = performance.now() + BURST_MS;
        }
        await sleep(POLL_MS);
        announcer = (await session.send(`SELECT ${ANNOUNCER}`)).sets[0]?.[0]?.['announcer'];
      }
    };
    return (announcer) => {
      if (isBusy || !isNew(announcer)) return;
      isBusy = true;
      const end = (): void => void (isBusy = false);
      follow(announcer).then(end, end);
    };
  }

  async #tellOthers(): Promise<void> {
    const primary = this.#topology.primary();
    if (primary === undefined) return;
    using current = whilePrimary(this.#topology, primary);
    using _ = setTimeout(current.abort, WAIT_SECONDS * 1000);
    const receipts = Array.from({ length: MAX_GATEWAYS }, (_, index) => index)
      .filter((index) => index !== this.#index)
      .map(
        (index) =>
          `(IS_FREE_LOCK('${listenerLock(index)}') OR NOT IS_FREE_LOCK(${receiptLock(index, 'CONNECTION_ID()')}))`,
      );
    const areAllCurrent = `SELECT ${receipts.join(' AND ')} AS yes`;
    await primary.writes.use(current.signal, async (session) => {
      await session.send(`DO GET_LOCK('${ANNOUNCEMENT_LOCK}', ${WAIT_SECONDS})`);
      while (Number((await session.send(areAllCurrent)).sets[0]?.[0]?.['yes']) !== 1)
        await sleep(POLL_MS);
      // Closing frees the lock, and gives the next announcement another connection ID.
      session.destroy();
    });
  }
}
