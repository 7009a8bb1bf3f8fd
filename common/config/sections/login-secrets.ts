import { secretNameOf } from '../../mysql/database-names.ts';
import { DNS_LABEL, DNS_SUBDOMAIN, asString, listOf } from '../kubernetes-kinds.ts';
import type { Tree } from '../tree.ts';

/** The keys of an entry of `databases` or `accounts` that refer to Kubernetes Secrets. */
export interface LoginSecrets {
  /** An existing Secret whose key `password` has the password. Default: a generated password. */
  readonly passwordSecret?: string;
  /** The namespaces that get a copy of the login's Secret. */
  readonly copyTo?: readonly string[];
}

/** The JSON Schema of {@link LoginSecrets}. */
export const LOGIN_SECRETS_SCHEMA = {
  passwordSecret: {
    type: 'string',
    description:
      "On Kubernetes, a Secret in holdfast's namespace with the password under the key password. Default: a generated password.",
  },
  copyTo: {
    type: ['array', 'string'],
    description: "On Kubernetes, the namespaces that get a copy of the login's Secret.",
  },
} as const;

const matches = (pattern: string, value: unknown): value is string =>
  typeof value === 'string' && new RegExp(`^${pattern}$`).test(value);

function passwordSecretOf(name: string, key: string, given: unknown): string {
  const secret = asString(given);
  if (!matches(DNS_SUBDOMAIN, secret))
    throw new Error(`passwordSecret of ${name} must be the name of a Secret, such as db-password`);
  if (secret === secretNameOf(key))
    throw new Error(
      `passwordSecret of ${name} cannot be ${secret}, which holdfast writes; give your Secret another name`,
    );
  return secret;
}

function namespacesOf(name: string, given: unknown): readonly string[] {
  const namespaces = listOf(given ?? []).map((item) => {
    const namespace = asString(item);
    if (matches(DNS_LABEL, namespace)) return namespace;
    throw new Error(`copyTo of ${name} must list namespaces, not ${JSON.stringify(item)}`);
  });
  return [...new Set(namespaces)];
}

/**
 * Parses `passwordSecret` and `copyTo` in an entry of `databases` or `accounts`.
 * @param key the login's key in the credential store
 */
export const loginSecretsOf = (name: string, key: string, entry: Tree): LoginSecrets => ({
  ...(entry['passwordSecret'] !== undefined && {
    passwordSecret: passwordSecretOf(name, key, entry['passwordSecret']),
  }),
  ...(entry['copyTo'] !== undefined && { copyTo: namespacesOf(name, entry['copyTo']) }),
});
