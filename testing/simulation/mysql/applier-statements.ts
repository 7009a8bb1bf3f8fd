import type { Handler } from '../model.ts';
import { TABLE_FULL } from './full-disk.ts';
import { OK } from './protocol.ts';

/** The connection ID of the applier, which is one thread here. Client sessions have positive IDs. */
export const COORDINATOR_ID = 0;

export const applierErrors: Handler = ({ replication }, _, { done }) => {
  const message = replication.applier.error;
  const errno = message.endsWith(TABLE_FULL) ? 1114 : 1062;
  done({ rows: message === '' ? [] : [{ errno, message }] });
};

export const applierThreads: Handler = ({ member, replication }, _, { done }) => {
  const { running, applyingMs } = replication.applier;
  const busy = Number(member.disk.endsIncomplete || applyingMs !== undefined);
  done({ rows: running ? [{ id: COORDINATOR_ID, busy }] : [] });
};

/**
 * Models KILL of the applier. A killed applier finishes a commit in progress, but does not wait for
 * the rest of a partially received transaction (verified on MySQL 9.7.4).
 */
export const killApplier: Handler = (mysqld, _, { done }) => {
  const { applier } = mysqld.replication;
  mysqld.system.history?.note(mysqld.member.name, 'its applier is killed');
  applier.beginNothing();
  mysqld.when(
    () => !applier.isCommitting,
    () => {
      applier.error = 'The replica coordinator and worker threads are stopped';
      applier.stop();
    },
  );
  done(OK);
};
