import { ProtocolError } from '../../../common/errors/protocol-error.ts';
import type { Primary } from '../../../common/mysql-client/topology/topology.ts';
import { PROCESS_MARK, USERS } from '../../../common/names.ts';
import type { Source } from '../../decide/failover/commits.ts';
import { OF_SQL_MODE, UNLOGGED_VARIABLES } from '../../decide/schema/unlogged-variables.ts';
import { ConnectionLost, ServerError } from '../../errors.ts';
import { accessDenied } from '../../login/authenticator.ts';
import type { Account, Backend } from '../../members/backend.ts';
import { SESSION_MARK, TAG_MARK } from '../../procedures/marks.ts';
import { CHECK_ACCOUNT, ENTER, REFUSED } from '../../procedures/sessions.ts';
import { ERRNO, STATUS } from '../../protocol/constants.ts';
import { firstRow } from '../../protocol/response.ts';
import { NO_TAG, type Tag, type TagPool } from '../../tags/pool.ts';
import type { Context } from '../context.ts';
import { TRACK_ALL, TRACKING_SQL, TrackingVariables } from '../state/tracking-variables.ts';

const TRACK = `${TRACK_ALL}, completion_type = NO_CHAIN`;
/** The names of the variables to which `init_connect` has given a value that replicas lack. */
const OWN_VALUES = `IF(@@init_connect = '', '', CONCAT_WS(',', ${Array.from(
  UNLOGGED_VARIABLES.keys().filter((name) => !OF_SQL_MODE.has(name)),
  (name) => `IF(@@${name} <=> @@global.${name}, NULL, '${name}')`,
).join()}))`;
const FACTS = `CURRENT_USER(), @@server_uuid, @@max_allowed_packet, @@autocommit, @@sql_mode,
  @@transaction_isolation, @@wait_timeout, ${TRACKING_SQL}, ${OWN_VALUES}`;
/**
 * Toggles autocommit so that MySQL sends the correct autocommit status flag. In a new session, the
 * flag is on until the variable first changes, even if autocommit is globally off.
 */
const CLEAR_AUTOCOMMIT_FLAG = 'SET autocommit = ON, autocommit = OFF';

const INTERNAL_ACCOUNTS = new Set(Object.values(USERS).map((user) => `${user}@%`));
const HAS_HOSTS = "it is internal, or restricted by host: members see only the gateway's address";
const NEEDS_TLS = 'it requires TLS';
const NO_LEASE =
  'Admitted a session without a lease or a GTID tag, so a failover during a commit will close it. ' +
  'Check the primary for a global read lock or for commits that hang';

/** Identifies a client's session. */
export interface Identity {
  readonly id: number;
  readonly isReadOnly: boolean;
  /** The other site on the write port. It only reads, from the primary or else a standby member. */
  readonly isSite?: boolean;
  readonly account: Account;
}

/** The state that a member reports for a connection that is new or was reset. */
export interface InitialState extends Source {
  readonly epoch: number;
  /**
   * Whether the session is allowed to commit writes. Such a session normally has a GTID tag, but
   * `tag` is empty if the gateway runs without GTID tags.
   */
  readonly isWriter: boolean;
  /** The pool from which a writer's GTID tag was taken. */
  readonly tagPool: TagPool | undefined;
  readonly commits: number;
  readonly waitTimeoutSeconds: number;
  readonly status: number;
  readonly maxPacketBytes: number;
  readonly sqlMode: string;
  readonly isolation: string;
  /** The initial `session_track_*` values, which the gateway has replaced with its own. */
  readonly tracking?: TrackingVariables;
  /** Those of the {@link UNLOGGED_VARIABLES} that differ from their global values. */
  readonly ownValues?: readonly string[];
  /** Whether the account's password has expired. Such a session gets no GTID tag. */
  readonly isPasswordExpired: boolean;
}

/**
 * Builds a stored procedure argument that evaluates to `value`, and also creates a user variable
 * named `mark` + `value`. The variable's name labels the session on the member. MySQL evaluates
 * arguments first, so the label exists before the procedure runs.
 */
const marking = (mark: string, value: string): string =>
  value === '' ? "''" : `@${mark}${value} := '${value}'`;

function integerOf(value: unknown): number {
  if (!/^\d{1,15}$/.test(String(value))) throw new ProtocolError('A member reported no number');
  return Number(value);
}

/**
 * Initializes each connection that one client session opens to a member, which includes turning on
 * session tracking. Also holds the GTID tags of those connections.
 */
export class ConnectionSetup {
  readonly #context: Context;
  readonly #identity: Identity;
  /**
   * The GTID tags that identify this session's commits. The current connection uses the last tag.
   * The tag of an earlier connection stays reserved until the gateway has counted the commits with
   * that tag.
   */
  readonly #held: { readonly pool: TagPool; readonly tag: Tag }[] = [];

  constructor(context: Context, identity: Identity) {
    this.#context = context;
    this.#identity = identity;
  }

  /**
   * Initializes a connection to a member after a login or a reset. If needed, also reserves a GTID
   * tag, which identifies the session's commits.
   * @throws ServerError, ConnectionLost or ProtocolError if a setup query fails
   * @throws SessionEnded if the session cannot continue
   */
  async enter(backend: Backend, primary: Primary): Promise<InitialState> {
    const { tags, usesTags } = this.#context;
    const { isReadOnly } = this.#identity;
    const pool = isReadOnly ? undefined : await tags.poolFor(primary);
    const tag = pool !== undefined && usesTags() ? await pool.take() : NO_TAG;
    try {
      const entry = await this.#call(backend, primary, pool, tag);
      if (pool !== undefined) this.#held.push({ pool, tag });
      if (pool !== undefined && pool.survey.lease === undefined)
        this.#context.log.warn({ connection: this.#identity.id }, NO_LEASE);
      return entry;
    } catch (error) {
      pool?.release(tag.name, tag.commits);
      if (!(error instanceof ServerError)) throw error;
      if (error.errno === ERRNO.mustChangePassword && !isReadOnly)
        return this.#enterExpired(primary);
      if (error.errno !== REFUSED) throw error;
      return this.#onRefusal(error.message, primary, pool);
    }
  }

  /**
   * Releases the GTID tags of the session's earlier connections to members. Call this only after
   * counting the commits with those tags, because other sessions can reuse a released tag.
   */
  releaseEarlier(): void {
    for (const { pool, tag } of this.#held.splice(0, this.#held.length - 1))
      pool.release(tag.name, undefined);
  }

  /**
   * Returns all of the session's GTID tags to their pools.
   * @param commits the number of commits with the current tag. See {@link TagPool.release}.
   */
  release(commits?: number): void {
    this.releaseEarlier();
    const last = this.#held.pop();
    last?.pool.release(last.tag.name, commits);
  }

  /**
   * Refuses the client's login, and logs the reason.
   * @throws ServerError ("Access denied"), always
   */
  refuse(reason: string): never {
    const { user } = this.#identity.account;
    this.#context.log.warn({ user: user.toString() }, `Refused a user because ${reason}`);
    throw accessDenied(user);
  }

  /** Calls the login procedure and initializes the session, in one round trip. */
  async #call(
    backend: Backend,
    primary: Primary,
    tagPool: TagPool | undefined,
    { name: tag, commits }: Tag,
  ): Promise<InitialState> {
    const { tickets, lease, ca } = this.#context;
    const { id, isReadOnly, account } = this.#identity;
    const { epoch } = primary;
    const ticket = tag === '' ? '' : (await tickets.signerFor(primary))(tag, backend.connectionId);
    const owner = `${marking(PROCESS_MARK, lease.process)}, '${tagPool?.survey.lease?.id ?? ''}'`;
    // MySQL sees only the gateway's connection. If that connection uses TLS and the client's does
    // not, MySQL would wrongly admit an account with REQUIRE SSL. The gateway's login procedure
    // must then enforce the requirement.
    const addsTls = ca !== '' && !account.isEncrypted;
    const responses = await backend.queries([
      `CALL ${ENTER}(${epoch}, ${!isReadOnly}, ${addsTls}, ${marking(TAG_MARK, tag)}, '${ticket}', ${owner})`,
      `SELECT ${FACTS} LIMIT 1`,
      // The last two statements reset `FOUND_ROWS()` and `ROW_COUNT()`.
      'SELECT 1 LIMIT 0',
      `SET ${TRACK}, @${SESSION_MARK}${id} = 1${isReadOnly ? ', SESSION transaction_read_only = ON' : ''}`,
    ]);
    const [
      user = '',
      serverUuid = '',
      maxPacket,
      autocommit,
      sqlMode = '',
      isolation = '',
      waitTimeout,
      tracking = '',
      ownValues = '',
    ] = responses.slice(1, 2).flatMap(firstRow);
    if (INTERNAL_ACCOUNTS.has(user)) this.refuse(HAS_HOSTS);
    const last = autocommit === '0' ? await backend.query(CLEAR_AUTOCOMMIT_FLAG) : responses.at(-1);
    return {
      tag,
      serverUuid,
      epoch,
      isWriter: !isReadOnly,
      tagPool,
      commits,
      waitTimeoutSeconds: integerOf(waitTimeout),
      status: integerOf(last?.status),
      maxPacketBytes: integerOf(maxPacket),
      sqlMode,
      isolation,
      tracking: TrackingVariables.parse(tracking),
      ownValues: ownValues.match(/\w+/g) ?? [],
      isPasswordExpired: false,
    };
  }

  #onRefusal(refusal: string, primary: Primary, pool: TagPool | undefined): never {
    if (refusal === 'hosts') this.refuse(HAS_HOSTS);
    if (refusal === 'tls') this.refuse(NEEDS_TLS);
    if (refusal === 'ticket') this.#context.tickets.forgetKey(primary);
    if (refusal === 'lease' && pool !== undefined) this.#context.tags.wasRevoked(pool);
    throw new ConnectionLost();
  }

  /**
   * Admits a session whose password has expired. MySQL allows such a session only to change the
   * password.
   */
  async #enterExpired({ pool, epoch, serverUuid }: Primary): Promise<InitialState> {
    const user = this.#identity.account.user.toString();
    const { sets } = await pool
      .run(`CALL ${CHECK_ACCOUNT}(?)`, [user], { deadlineMs: 5000 })
      .catch((cause: unknown) => {
        throw new ConnectionLost('Checking an account failed', { cause });
      });
    const row = sets[0]?.[0];
    if (String(row?.['hasHosts']) !== '0') this.refuse(HAS_HOSTS);
    if (String(row?.['needsTls']) !== '0' && !this.#identity.account.isEncrypted)
      this.refuse(NEEDS_TLS);
    return {
      tag: '',
      serverUuid,
      epoch,
      isWriter: false,
      tagPool: undefined,
      commits: 0,
      waitTimeoutSeconds: Infinity,
      status: STATUS.autocommit,
      maxPacketBytes: integerOf(row?.['maxPacketBytes']),
      sqlMode: '',
      isolation: '',
      isPasswordExpired: true,
    };
  }
}
