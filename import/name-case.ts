import { rootOn, type Cluster } from './cluster.ts';
import { onPrimary } from './primary.ts';

/** Waits for a primary, and returns whether the cluster has `lower_case_table_names = 1`. */
export async function storesLowerCaseNames(cluster: Cluster): Promise<boolean> {
  let value: number | undefined;
  const following = { cluster, signal: new AbortController().signal, onLoss: () => undefined };
  await onPrimary(following, async (member, signal) => {
    [value] = await rootOn(member, signal)<number>('SELECT @@lower_case_table_names');
  });
  return value === 1;
}
