import type { V1EnvVar } from '@kubernetes/client-node';
import { STATE_CONFIG_MAP, STATE_KEYS } from '../../common/deployment/kubernetes.ts';

/** The record of the two sites, which exists only after `holdfast site invite` or `site join`. */
export const SITE_VARIABLE: V1EnvVar = {
  name: 'SITE',
  valueFrom: { configMapKeyRef: { name: STATE_CONFIG_MAP, key: STATE_KEYS.site, optional: true } },
};
