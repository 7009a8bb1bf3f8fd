import type { V1EnvVar } from '@kubernetes/client-node';
import {
  ADMITTED_VARIABLE,
  STATE_CONFIG_MAP,
  STATE_KEYS,
} from '../common/deployment/kubernetes.ts';

/**
 * Keeps the kubelet from starting a container until the operator has found that no pod of an
 * incompatible release is running. See operator/kubernetes/admission.ts.
 * @param optional for the operator itself, which only reads the variable
 */
export const admissionVariable = (optional?: 'optional'): V1EnvVar => ({
  name: ADMITTED_VARIABLE,
  valueFrom: {
    configMapKeyRef: {
      name: STATE_CONFIG_MAP,
      key: STATE_KEYS.admitted,
      ...(optional && { optional: true }),
    },
  },
});
