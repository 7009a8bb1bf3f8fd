import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import type { OperatorView } from '../../../operator/view.ts';
import { BACKUP_CONTAINER, backupArgv, queryOperator } from '../access/in-pods.ts';

export const STATUS_TIMEOUT = { timeoutMs: 20_000 } as const;

/** How the status reaches into the pods of a namespace. A probe rejects if it gets no response. */
export interface Probes {
  readonly operator: (kube: Kube) => Promise<OperatorView | null>;
  readonly backup: (kube: Kube) => Promise<BackupView | null>;
  /** Returns the output of a shell script. */
  readonly script: (
    kube: Kube,
    where: { readonly pod: string; readonly container: string },
    script: string,
  ) => Promise<string>;
}

/** The probes of `holdfast status`. They need only `pods/exec`. */
export const EXEC_PROBES: Probes = {
  operator: (kube) => queryOperator<OperatorView>(kube, { path: '/status', ...STATUS_TIMEOUT }),
  backup: async (kube) =>
    JSON.parse(
      await kube.exec(BACKUP_CONTAINER, backupArgv('status', {}), STATUS_TIMEOUT),
    ) as BackupView | null,
  script: (kube, where, script) => kube.exec(where, script, STATUS_TIMEOUT),
};
