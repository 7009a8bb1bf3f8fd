import { escape } from 'mysql2';
import { REDIS_MASTER, USERS } from '../../../common/names.ts';
import type { Installation, Secrets } from '../installation.ts';

const STATEMENT_MS = 15_000;

const ACCOUNTS = [
  ...Object.values(USERS).map((user) => ({ user, account: `'${user}'@'%'` })),
  { user: 'root', account: "'root'@'localhost'" },
];

/**
 * Makes every account accept both its old and its new password, in one transaction. The old
 * password is set again first. Otherwise, on a retry, RETAIN CURRENT PASSWORD would retain the new
 * password and discard the old one.
 */
export async function addToMysql(
  installation: Pick<Installation, 'sql'>,
  current: Secrets,
  next: Secrets,
): Promise<void> {
  const changes = ACCOUNTS.flatMap(({ user, account }) => [
    `${account} IDENTIFIED BY ${escape(current[user])}`,
    `${account} IDENTIFIED BY ${escape(next[user])} RETAIN CURRENT PASSWORD`,
  ]);
  const allowReuse = 'PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY';
  await installation.sql(`ALTER USER ${changes.join(', ')} ${allowReuse}`, STATEMENT_MS);
}

const setUsers = (next: Secrets, first = ''): readonly string[] => [
  `ACL SETUSER default ${first}>${next['redis']}`,
  `ACL SETUSER ${USERS.service} ${first}>${next['redis_service']}`,
];

/**
 * Makes all Redis servers and Sentinels accept the new passwords, and only then makes them use the
 * new password to log in to each other.
 */
export async function addToRedis(
  installation: Pick<Installation, 'redis'>,
  next: Secrets,
): Promise<void> {
  await installation.redis('redis', setUsers(next));
  await installation.redis('sentinel', [...setUsers(next), 'SENTINEL FLUSHCONFIG']);
  await installation.redis('redis', [`CONFIG SET masterauth ${next['redis']}`]);
  await installation.redis('sentinel', [
    `SENTINEL SET ${REDIS_MASTER} auth-pass ${next['redis']}`,
    `SENTINEL CONFIG SET sentinel-pass ${next['redis']}`,
  ]);
}

export async function revokeOld(installation: Installation, next: Secrets): Promise<void> {
  const changes = ACCOUNTS.map(({ account }) => `${account} DISCARD OLD PASSWORD`);
  await installation.sql(`ALTER USER ${changes.join(', ')}`, STATEMENT_MS);
  await installation.redis('redis', setUsers(next, 'resetpass '));
  await installation.redis('sentinel', [...setUsers(next, 'resetpass '), 'SENTINEL FLUSHCONFIG']);
}
