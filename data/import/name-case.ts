import type { Cluster } from './cluster.ts';
import { asRootOnPrimary } from './primary.ts';

/** Waits for a primary, and returns whether the cluster has `lower_case_table_names = 1`. */
export async function storesLowerCaseNames(cluster: Cluster): Promise<boolean> {
  const [value] = await asRootOnPrimary(cluster, (root) => root('SELECT @@lower_case_table_names'));
  return value === 1;
}
