import { randomUUID } from 'node:crypto';
import { LostClaim, Writer } from '../copy/writer.ts';
import { type Cursor, CURSOR, type Recopy } from '../cursor.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';

/** Performs the writes of one attempt at a recopy, until it ends or another attempt takes over. */
export class RecopyWriter extends Writer {
  readonly owner: string;
  #hasBegun = false;

  constructor(server: Server, signal: AbortSignal) {
    const owner = randomUUID();
    super(server, owner, signal);
    this.owner = owner;
  }

  job(): Promise<Recopy> {
    return this.change(async (session) => (await pending(session)).job);
  }

  /** Changes the cursor. */
  async update(change: (cursor: Cursor, job: Recopy) => Cursor): Promise<void> {
    await this.change(async (session) => {
      const { cursor, job } = await pending(session);
      await CURSOR.replace(session, cursor, change(cursor.value, job));
    });
  }

  amend(change: (job: Recopy) => Partial<Recopy>): Promise<void> {
    return this.update((cursor, job) => ({ ...cursor, recopy: { ...job, ...change(job) } }));
  }

  protected override async requireTask(session: MigrationSession): Promise<void> {
    const { job } = await pending(session);
    if (this.#hasBegun && job.owner !== this.owner)
      throw new LostClaim('Another process has taken over the copy');
  }

  protected override async beginTask(session: MigrationSession): Promise<boolean> {
    const { cursor, job } = await pending(session);
    await CURSOR.replace(session, cursor, {
      ...cursor.value,
      recopy: { ...job, owner: this.owner },
    });
    this.#hasBegun = true;
    return true;
  }
}

async function pending(
  session: MigrationSession,
): Promise<{ readonly cursor: Sequenced<Cursor>; readonly job: Recopy }> {
  const cursor = await CURSOR.read(session);
  const job = cursor?.value.recopy;
  if (!cursor || !job) throw new LostClaim('The migration is no longer copying tables again');
  return { cursor, job };
}
