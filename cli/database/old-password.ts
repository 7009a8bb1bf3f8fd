import { UNCHECKED_PASSWORD, USES_OLD_PASSWORD } from '../../common/deployment/sessions-api.ts';
import { Problem } from '../../common/errors/problem.ts';
import { printable } from '../../common/terminal/printable.ts';
import { stackAt } from '../operations/running-stack.ts';
import type { Options } from './options.ts';

/**
 * Checks that no client of a gateway has logged in with an account's old password. The gateway logs
 * such a session in again at the next change of the primary, and would then have to close it.
 * @throws Problem that names those clients, or if they cannot be listed
 */
export async function refuseOldPasswordInUse(
  options: Options,
  shard: number,
  user: string,
): Promise<void> {
  const { sessions, missing } = await (await stackAt(options)).sessions(shard);
  const old = sessions.filter(
    (one) =>
      one.user === user &&
      one.failover?.risks.some((risk) => [USES_OLD_PASSWORD, UNCHECKED_PASSWORD].includes(risk)) ===
        true,
  );
  const causes = [
    ...Map.groupBy(old, ({ client }) => client.replace(/:\d+$/, ''))
      .entries()
      .map(([host, own]) => `${own.length} from ${host}, such as connection ${own[0]?.id}`),
    ...missing
      .filter(({ kind }) => kind === 'gateway')
      .map(({ name, problem }) => `possibly those of ${name}, which ${problem}`),
  ];
  if (causes.length === 0) return;
  throw new Problem(
    [
      `Cannot discard the old password of ${user}: the next switchover or failover would close the sessions that still use it.`,
      ...causes.map((cause) => `  ${printable(cause)}`),
      'Nothing was changed. Reconnect those clients with the new password, or add --force.',
    ].join('\n'),
    { code: 'PASSWORD_ROTATION_REFUSED' },
  );
}
