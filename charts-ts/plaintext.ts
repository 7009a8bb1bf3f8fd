import type { V1EnvVar } from '@kubernetes/client-node';
import { STATE_CONFIG_MAP } from '../common/deployment/kubernetes.ts';
import { ALLOW_PLAINTEXT_SETTING, PLAINTEXT_KEY } from '../config/plaintext.ts';
import { requirementStatement } from '../servers/mysql/accounts.ts';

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
 * A line for a shell here-document that requires TLS, unless plaintext is allowed. Running pods
 * keep the variable after the upgrade, so the line must never lift the TLS requirement that the
 * operator sets when the upgrade ends.
 */
export const REQUIRE_TLS_LINE = `$([ "\${${name}:-}" = yes ] || echo "${requirementStatement('SSL')};")`;
