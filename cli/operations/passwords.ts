import { EXIT, print, UsageError, type Where } from '../../common/terminal/command.ts';
import { requestOperation } from '../../platform/maintenance/request.ts';
import { platformAt } from './running-stack.ts';

/** `holdfast passwords change`: rotates the generated MySQL and Redis passwords. */
export async function change(where: Where): Promise<number> {
  const { root, shard } = await platformAt(where).locate();
  if (shard > 0)
    throw new UsageError(
      `${where.namespace} is a shard, and the pods in ${root.namespace} use its passwords. Use --namespace ${root.namespace}.`,
    );
  print(
    await requestOperation(
      await platformAt(root).record(),
      { kind: 'passwords' },
      { report: print },
    ),
  );
  return EXIT.ok;
}
