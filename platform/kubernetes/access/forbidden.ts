import { hasStatus } from '../../../common/kubernetes-client/api.ts';

/** Rethrows every error except a request that RBAC has denied. */
export function ignoreForbidden(error: unknown): undefined {
  if (!hasStatus(error, 403)) throw error;
}
