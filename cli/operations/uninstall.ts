import { Kube } from '../../common/kubernetes-client/client.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { isConfirmed } from '../../common/terminal/confirm.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import { findInstalled } from '../../platform/kubernetes/uninstall/find.ts';
import { planUninstall, type Plan } from '../../platform/kubernetes/uninstall/plan.ts';
import { carryOut, checkUninstall } from '../../platform/kubernetes/uninstall/uninstall.ts';

interface Options extends Where {
  readonly deleteData?: boolean;
  readonly yes?: boolean;
}

function consequence({ data }: Plan, namespaces: readonly string[], context: string): string {
  const count = (kind: string): number => data.filter((one) => one.kind === kind).length;
  return (
    `This deletes holdfast and ALL ITS DATA in ${namespaces.join(', ')} (kubectl context ${context}): ` +
    `${count('PersistentVolumeClaim')} volume claims with the data and the built-in backups, ${count('Secret')} Secrets with passwords and certificates, and the state.`
  );
}

/** `holdfast uninstall`: removes an installation from Kubernetes. It is safe to repeat. */
export async function uninstall(options: Options): Promise<number> {
  const { namespace, deleteData = false, yes = false } = options;
  const kube = new Kube(namespace);
  const context = kube.api.config.currentContext;
  await checkUninstall(kube);
  const found = await findInstalled(kube, deleteData);
  const plan = planUninstall(found, deleteData);
  if (found.objects.length === plan.kept.length) {
    print(
      `Nothing to remove: holdfast is not installed in the namespace ${namespace} of the kubectl context ${context}.`,
    );
    return EXIT.ok;
  }
  const needsConfirmation = deleteData && !yes;
  if (needsConfirmation && !(await isConfirmed(consequence(plan, found.shards, context)))) {
    print('Nothing was deleted.');
    return EXIT.failed;
  }
  const skipped = [...found.unreadable, ...(await carryOut(kube, plan, plainProgress(print)))];
  for (const name of skipped)
    process.stderr.write(
      `Warning: you lack the permission to remove ${name}. If it exists, ask an administrator to delete it.\n`,
    );
  if (deleteData) {
    const secrets = plan.kept.map((one) => `${one.namespace}/${one.metadata.name}`).join(', ');
    print('Removed holdfast and its data.');
    print(
      `Kept the backups in backup.repository, if you have set it, the copies of Secrets in applications' namespaces, and your own Secrets${secrets && ` (such as ${secrets})`}.`,
    );
    print(
      `To delete the namespaces with all that remains in them: kubectl delete namespace ${found.namespaces.join(' ')}`,
    );
  } else {
    print(
      'Removed holdfast. Kept the volume claims, the Secrets and the state, so a new installation with the same settings finds the same data and passwords.',
    );
    print(`To delete those too: npx holdfast uninstall -n ${namespace} --delete-data`);
  }
  return EXIT.ok;
}
