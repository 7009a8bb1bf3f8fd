import type { Settings } from '../../common/config/settings.ts';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { accountKey, secretNameOf } from '../../common/mysql/database-names.ts';
import type { Manifest } from '../objects.ts';
import { boundRole, onSecrets } from '../rbac.ts';

/**
 * The Role and RoleBinding that let an installation's maintenance reconciler keep copies of the
 * named Secrets in another namespace. The arguments are used verbatim, so they may be template
 * placeholders.
 */
export const copyAccess = (
  installationNamespace: string,
  targetNamespace: string,
  secretNames: string[],
): readonly Manifest[] =>
  boundRole(
    { name: WORKLOADS.maintenance, namespace: installationNamespace },
    { name: `holdfast-${installationNamespace}`, namespace: targetNamespace },
    onSecrets('write', secretNames),
  );

/** {@link copyAccess} for each other namespace that a `copyTo` names. */
export function secretCopies({ namespace, databases, accounts }: Settings): readonly Manifest[] {
  const logins = [
    ...databases.map(({ name, copyTo }) => ({ key: name, copyTo })),
    ...accounts.map(({ name, copyTo }) => ({ key: accountKey(name), copyTo })),
  ];
  const targets = new Set(logins.flatMap(({ copyTo = [] }) => copyTo));
  targets.delete(namespace);
  return [...targets].flatMap((target) => {
    const copied = logins.filter(({ copyTo }) => copyTo?.includes(target));
    return copyAccess(
      namespace,
      target,
      copied.map(({ key }) => secretNameOf(key)),
    );
  });
}
