import { NAME_REPLICAS, replicasOf } from '../cutover/replicas.ts';
import { found, warning } from './finding.ts';
import type { Inspection } from './subject.ts';

export const replicas: Inspection = async ({ source }) => {
  const names = Object.values(await replicasOf(source));
  return found(
    names.length > 0 &&
      warning(
        `The cutover must check that the fence reaches the source's replicas: ${names.join(', ')}.`,
        NAME_REPLICAS,
      ),
  );
};
