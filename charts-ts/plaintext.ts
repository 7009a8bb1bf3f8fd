import type { V1EnvVar } from '@kubernetes/client-node';
import { STATE_CONFIG_MAP } from '../common/deployment/kubernetes.ts';
import { ALLOW_PLAINTEXT_SETTING, PLAINTEXT_KEY } from '../config/plaintext.ts';
import { requirementStatement } from '../servers/mysql/accounts.ts';

const { variable: name } = ALLOW_PLAINTEXT_SETTING;

/** For the containers that must work with pods of 0.1.0. All others always require TLS. */
export const PLAINTEXT_VARIABLE: V1EnvVar = {
  name,
  valueFrom: { configMapKeyRef: { name: STATE_CONFIG_MAP, key: PLAINTEXT_KEY, optional: true } },
};

/**
 * A line of a shell here-document. The variable outlives the upgrade, so it must not lift the
 * requirement that the operator sets at the end.
 */
export const REQUIRE_TLS_LINE = `$([ "\${${name}:-}" = yes ] || echo "${requirementStatement('SSL')};")`;
