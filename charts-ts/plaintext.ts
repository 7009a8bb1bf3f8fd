import type { V1EnvVar } from '@kubernetes/client-node';
import { ALLOW_PLAINTEXT_SETTING, PLAINTEXT_KEY } from '../common/config/plaintext.ts';
import { STATE_CONFIG_MAP } from '../common/deployment/kubernetes.ts';
import { requirementStatement } from '../common/servers/mysql/accounts.ts';

const { variable: name } = ALLOW_PLAINTEXT_SETTING;

/**
 * Allows connections without TLS during an upgrade from 0.1.0. Containers without this variable
 * always require TLS.
 */
export const PLAINTEXT_VARIABLE: V1EnvVar = {
  name,
  valueFrom: { configMapKeyRef: { name: STATE_CONFIG_MAP, key: PLAINTEXT_KEY, optional: true } },
};

/**
 * A line for a shell here-document. It expands to SQL that makes accounts require TLS, or to
 * nothing if PLAINTEXT_VARIABLE allows plaintext.
 * The line never removes an existing TLS requirement, because the variable can be stale. When the
 * upgrade from 0.1.0 ends, the operator starts requiring TLS, but running pods keep the variable's
 * old value.
 */
export const REQUIRE_TLS_LINE = `$([ "\${${name}:-}" = yes ] || echo "${requirementStatement('SSL')};")`;
