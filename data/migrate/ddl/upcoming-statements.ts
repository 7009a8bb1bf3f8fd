import { CHECKSUM, EVENT } from '../../../common/binlog/format.ts';
import { parseQueryEvent } from '../../../common/binlog/query-event.ts';
import { typeOf } from '../../../common/binlog/stream-events.ts';
import { transactionControl } from '../../../common/binlog/transaction-boundary.ts';
import type { MigrationSession } from '../session.ts';
import { type Scope, Statement } from './statement.ts';

const KEEPALIVE_MS = 5000;

/** A logged DDL statement, reduced to what it could be about. */
export interface Mention {
  /** The first two words, such as `DROP TRIGGER`. */
  readonly action: string;
  /** Every word and name in lowercase, and the default database. */
  readonly names: ReadonlySet<string>;
}

/**
 * Yields the DDL among events that are not applied yet. The origin's catalog shows only the
 * present, so it describes an object at the follower's position only if no such DDL mentions it.
 * @param destination kept from reaching its `wait_timeout` while a long backlog is read
 */
export async function* ddlAhead(
  events: AsyncIterable<Buffer>,
  scope: Scope,
  destination: MigrationSession,
): AsyncGenerator<Mention> {
  let keptAliveAt = performance.now();
  for await (const event of events) {
    if (performance.now() - keptAliveAt > KEEPALIVE_MS) {
      await destination.query('DO 0');
      keptAliveAt = performance.now();
    }
    if (typeOf(event) !== EVENT.query) continue;
    const query = parseQueryEvent(event.subarray(0, -CHECKSUM));
    if (transactionControl(query.sql) !== undefined) continue;
    const statement = new Statement(query, scope);
    const action = `${statement.peek()?.word} ${statement.peek(1)?.word}`;
    if (!/^(?:CREATE|ALTER|DROP|RENAME) /.test(action)) continue;
    const tokens = statement.rest().filter(({ text }) => !text.startsWith("'"));
    const names = [query.database, ...tokens.map((token) => statement.nameOf(token))];
    yield { action, names: new Set(names.map((name) => name.toLowerCase())) };
  }
}
