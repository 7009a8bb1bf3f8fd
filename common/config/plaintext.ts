import { oneOf } from './environment.ts';

/**
 * The entry of the operator's ConfigMap that is `yes` during an upgrade from 0.1.0, which had no
 * TLS. With any other value, or none, TLS is required. See docs/adr/encryption.md.
 */
export const PLAINTEXT_KEY = 'allow-plaintext';

/** The environment variable through which programs receive the {@link PLAINTEXT_KEY} entry. */
export const ALLOW_PLAINTEXT_SETTING = {
  variable: 'MYSQL_ALLOW_PLAINTEXT',
  parse: (text: string): boolean => oneOf(['yes', 'no'])(text) === 'yes',
  fallback: false,
  meaning: 'whether a member that offers no TLS is accepted although MYSQL_CA is set',
} as const;
