import type { Versioned } from '../../../common/deployment/store.ts';
import type { Installation, Secrets } from '../installation.ts';
import type { Context } from '../operation.ts';
import type { Request } from '../record.ts';
import { switchOver } from '../switchover.ts';
import type { Checkpoint, PasswordAction } from './next.ts';
import { rotationIn, withGenerated, withoutNext, withPublished } from './secrets.ts';
import { addToMysql, addToRedis, revokeOld } from './servers.ts';

const CHANGED = 'Another process has changed the stored passwords.';

export async function act(
  action: PasswordAction,
  context: Context<Request, Checkpoint>,
): Promise<void> {
  const { installation, id, checkpoint, save } = context;
  const { shard = 0, completed = [] } = checkpoint;
  if (action.kind === 'next shard') return await save({ shard: shard + 1, completed: [] });
  const own = installation.shard(shard);
  if (action.kind === 'restart') {
    await own.restart(action.unit, `${id}-${shard}`);
    return await save({ shard, completed: [...completed, action.unit.name] });
  }
  const stored = await own.secrets.read();
  await change(action.kind, own, stored, context).catch((error: Error) => {
    // Redact passwords. A server may echo the command in its error, which is saved in the operation
    // record.
    for (const secret of Object.values(stored.value).filter((one) => one !== ''))
      if (error.message.includes(secret)) error.message = error.message.replaceAll(secret, '***');
    throw error;
  });
  await save({ shard, completed: [...completed, action.kind] });
}

async function change(
  kind: Exclude<PasswordAction['kind'], 'restart' | 'next shard'>,
  installation: Installation,
  { value: secrets, version }: Versioned<Secrets>,
  context: Context<Request, Checkpoint>,
): Promise<unknown> {
  const store = async (changed: Secrets): Promise<void> => {
    if (!(await installation.secrets.write(changed, version))) throw new Error(CHANGED);
  };
  const next = withPublished(secrets);
  switch (kind) {
    case 'generate':
    case 'resume':
      return await store(withGenerated(secrets));
    case 'add':
      if (rotationIn(secrets) !== 'generated') throw new Error(CHANGED);
      return await addToMysql(installation, secrets, next);
    case 'publish':
      if (rotationIn(secrets) !== 'generated') throw new Error(CHANGED);
      // Add the passwords again, because a forced failover with data loss may have undone the `add`
      // step.
      await addToMysql(installation, secrets, next);
      // Add the new passwords to Redis as late as possible. Until `store` has made them the current
      // passwords, a Redis server that restarts forgets them.
      await addToRedis(installation, next);
      return await store(next);
    case 'switch over':
      return await switchOver(installation, context);
    case 'revoke':
      if (rotationIn(secrets) !== 'published') throw new Error(CHANGED);
      // Repeat this for a server that restarted during the `publish` step.
      await addToRedis(installation, next);
      return await revokeOld(installation, next);
    case 'clean up':
      return await store(withoutNext(secrets));
    default:
      return kind satisfies never;
  }
}
