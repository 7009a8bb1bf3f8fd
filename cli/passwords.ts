import { EXIT, print, type Where } from '../common/command.ts';
import { Kubectl } from '../kubectl/kubectl.ts';
import { kubernetesPasswords } from '../kubectl/passwords.ts';
import { changePasswords } from '../local/passwords/change.ts';
import { localPasswords } from '../local/passwords/here.ts';
import { localStack } from '../local/running-stack.ts';
import { furtherShards } from '../local/shards/config.ts';
import { shardDirectory, storedShards } from '../local/shards/paths.ts';
import { stackAt } from './running-stack.ts';

/** `holdfast passwords change`. */
export async function change(where: Where): Promise<number> {
  const home =
    where.target === 'kubernetes'
      ? kubernetesPasswords(new Kubectl(where.namespace))
      : localPasswords(where.data);
  await changePasswords(home, await stackAt(where), print);
  for (const shard of furtherShards(where.target === 'local' ? storedShards(where.data) : 1)) {
    const directory = shardDirectory(where.data, shard);
    await changePasswords(localPasswords(directory, where.data), localStack(directory), (text) =>
      print(`shard ${shard}: ${text}`),
    );
  }
  print('All passwords were changed.');
  return EXIT.ok;
}
