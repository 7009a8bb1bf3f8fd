import { NO_TIMEOUT_MS } from '../../../common/async/no-timeout.ts';
import { RequestError } from '../../../common/errors/api-error.ts';
import {
  formatGtidSet,
  parseGtidSet,
  subtract,
  union,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import { writeMark } from '../../../common/mysql/unlogged-mark.ts';
import { epochAfterLoss } from '../../decide/epoch.ts';
import { everything } from '../../decide/observation.ts';
import { isHeld } from '../../decide/repair/unlogged.ts';
import { needsDemotion } from '../../decide/roles.ts';
import { unloggedSessions } from '../../mysql/status/inspection.ts';
import { controlOf, type Context } from '../context.ts';
import { demote } from '../demote.ts';
import { holdIfNeeded } from './hold.ts';

const othersOf = ({ platform }: Context, member: string): readonly string[] =>
  platform.members.map(({ name }) => name).filter((name) => name !== member);

/**
 * Marks a replica so that the control loop re-seeds it, even if it has data that is in no binary
 * log.
 */
export async function discardData(context: Context, member: string): Promise<void> {
  const { mark, serverUuid } = await holdIfNeeded(context, member);
  await writeMark(controlOf(context, member), { ...mark, state: 'discard', origin: serverUuid });
}

/**
 * Checks that no session on the member has `sql_log_bin = 0`. Later writes by such a session would
 * never reach the members cloned from this one.
 * @throws RequestError that names such sessions
 */
export async function checkNoUnloggedSession(context: Context, member: string): Promise<void> {
  const control = controlOf(context, member);
  const ids = await unloggedSessions((sql) => control.run(sql));
  if (ids.length === 0) return;
  throw new RequestError(
    'UNLOGGED_SESSION',
    `Session ${ids.join(', ')} on ${member} still has sql_log_bin = 0. Close it or ` +
      'KILL it, then try again.',
  );
}

/**
 * Prepares to copy the primary's data to all members. Converts the primary's tables to InnoDB,
 * because CLONE copies no other rows, and labels the data with a new ID (`generation`). The
 * operator then clones the data to each replica that has a different ID. Safe to retry.
 */
export async function keepData(context: Context, primary: string): Promise<void> {
  const control = controlOf(context, primary);
  const { serverUuid } = await holdIfNeeded(context, primary);
  const { foreignTables } = await context.watch.inspect(primary, serverUuid);
  for (const { name, engine } of foreignTables) {
    context.journal.note(
      'TABLE_CONVERTING',
      `Converting ${name} on ${primary} from ${engine} to InnoDB`,
    );
    // Set the row format explicitly, because the table may have ROW_FORMAT = FIXED, which InnoDB
    // lacks.
    const convert = `ALTER TABLE ${name} ENGINE = InnoDB, ROW_FORMAT = DYNAMIC`;
    await control
      .inOwnSession((session) => session.query(convert, NO_TIMEOUT_MS))
      .catch((cause: unknown) => {
        throw new RequestError(
          'CONVERSION_FAILED',
          `Converting ${name} to InnoDB failed: ${(cause as Error).message}. Change ` +
            'or drop that table, then try again. No member was re-seeded.',
          { cause },
        );
      });
  }
  const { mark } = await holdIfNeeded(context, primary);
  const cause = mark.cause === '' ? 'an administrator chose to keep its data' : mark.cause;
  const generation = crypto.randomUUID();
  await writeMark(control, { ...mark, cause, state: 'keep', origin: serverUuid, generation });
  for (const name of othersOf(context, primary)) {
    const status = await holdIfNeeded(context, name);
    if (isHeld(status) && status.mark.generation !== generation) await discardData(context, name);
  }
}

/**
 * Keeps using a primary that has lost its GTID history, when no failover is possible. The primary's
 * data becomes the only valid copy, and the operator later clones it to the other members. Every
 * GTID that any member knows is added to the primary's `gtid_purged`, so that no GTID is reused.
 */
export async function adoptData(context: Context, primary: string): Promise<void> {
  const control = controlOf(context, primary);
  const others = othersOf(context, primary);
  for (const name of others) {
    await discardData(context, name);
    await controlOf(context, name).giveUp();
  }
  if (needsDemotion(await control.status()) && (await demote(context, primary)) === 'restarted') {
    throw new Error(`${primary} had to be restarted. Try again when it is back.`);
  }
  const declare = async (gtids: GtidSet): Promise<void> => {
    const missing = subtract(gtids, (await control.status()).executed);
    if (missing.size === 0) return;
    await control.run('SET GLOBAL gtid_purged = ?', undefined, [`+${formatGtidSet(missing)}`]);
  };
  const { serverUuid } = await control.status();
  // First add one GTID to `gtid_purged`, so that `gtid_executed` is not empty. While
  // `gtid_executed` is empty, `control.status()` omits the GTIDs that the member received as a
  // replica, and the next step needs those GTIDs.
  await declare(parseGtidSet(`${serverUuid}:1`));
  await declare(
    union(
      ...(await Promise.all(
        [primary, ...others].map(async (name) =>
          everything({ status: await controlOf(context, name).status() }),
        ),
      )),
    ),
  );
  await control.promiseAsLastCopy(epochAfterLoss(context.watch.known()), serverUuid);
}
