import { APP, LABELS, SECRET } from '../../../common/deployment/kubernetes.ts';
import { hasStatus, type Api, type Meta } from '../../../common/kubernetes-client/api.ts';
import { newSecret, SECRET_KEYS } from '../../../common/security/secrets.ts';
import { ADDED_LATER } from '../../../common/upgrades/secrets.ts';

const NOT_FOUND = 404;
const CONFLICT = 409;

/** Passwords by their key in the Secret. Some may be missing. */
export type Passwords = Readonly<Record<string, string>>;

/** What to do about the Secret. */
export type SecretPlan =
  | { readonly kind: 'complete'; readonly passwords: Passwords }
  /** These passwords are missing in the Secret. */
  | { readonly kind: 'fill'; readonly add: Passwords }
  | { readonly kind: 'refuse'; readonly reason: string };

/**
 * Decides how to fill in the passwords that are missing from the Secret. Once the cluster has data,
 * they must come from `known`, because newly generated passwords would not match the existing
 * accounts.
 * @param known passwords that this operator got at startup, or has read before
 * @param make generates one password
 */
export function planSecret(
  { stored, known, hasData }: { stored: Passwords; known: Passwords; hasData: boolean },
  make: () => string,
): SecretPlan {
  const missing = SECRET_KEYS.filter((key) => (stored[key] ?? '') === '');
  if (missing.length === 0) return { kind: 'complete', passwords: stored };
  const usable = new Map(Object.entries(known).filter(([, password]) => password !== ''));
  const unknown = missing.filter((key) => !usable.has(key) && !ADDED_LATER.includes(key));
  if (hasData && unknown.length > 0) {
    return {
      kind: 'refuse',
      reason:
        `Secret ${SECRET.name} lacks ${unknown.join(', ')}, but the existing data ` +
        'depends on it. Restore the Secret: new passwords would not match the data.',
    };
  }
  return {
    kind: 'fill',
    add: Object.fromEntries(missing.map((key) => [key, usable.get(key) ?? make()])),
  };
}

/** The decoded entries of a Secret. */
export type Values = Readonly<Record<string, string>>;

/** A Secret as it was read. */
export interface FoundSecret {
  readonly resourceVersion: string;
  readonly values: Values;
  readonly annotations: Values;
  readonly labels: Values;
}

/** The arguments of {@link ensureSecret}. */
export interface EnsureSecret {
  readonly api: Api;
  /** The API path of the namespace's Secrets. */
  readonly path: string;
  /** The passwords that this operator already knows. An empty string means unknown. */
  readonly known: Passwords;
  /** Whether the cluster has ever had data. */
  readonly hasData: () => Promise<boolean>;
}

/**
 * Reads the passwords from the Secret, first adding missing ones if {@link planSecret} allows it.
 * If two operators add passwords concurrently, the slower operator fails, and reads the faster
 * one's passwords on its retry.
 * @returns the passwords, and whether any were added
 * @throws ApiError, or Error with instructions for the administrator
 */
export async function ensureSecret({
  api,
  path,
  known,
  hasData,
}: EnsureSecret): Promise<{ readonly passwords: Passwords; readonly filled: boolean }> {
  const { name } = SECRET;
  const found = await readSecret(api, `${path}/${name}`);
  const stored = found?.values ?? {};
  const plan = planSecret(
    { stored, known, hasData: isComplete(stored) || (await hasData()) },
    newSecret,
  );
  switch (plan.kind) {
    case 'complete':
      return { passwords: plan.passwords, filled: false };
    case 'refuse':
      throw new Error(plan.reason);
    case 'fill': {
      const values = { ...stored, ...plan.add };
      await writeSecret(api, path, { name, found, values });
      return { passwords: values, filled: true };
    }
  }
  return plan satisfies never;
}

const isComplete = (stored: Passwords): boolean =>
  SECRET_KEYS.every((key) => (stored[key] ?? '') !== '');

/**
 * Reads a Secret.
 * @returns undefined when the Secret does not exist
 * @throws ApiError
 */
export async function readSecret(api: Api, path: string): Promise<FoundSecret | undefined> {
  try {
    const {
      metadata: { resourceVersion, annotations = {}, labels = {} },
      data = {},
    } = await api.call<{ readonly metadata: Meta; readonly data?: Values }>({ verb: 'get', path });
    const values = Object.fromEntries(
      Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
    );
    return { resourceVersion, values, annotations, labels };
  } catch (error) {
    if (hasStatus(error, NOT_FOUND)) return undefined;
    throw error;
  }
}

/**
 * Adds values to a Secret, creating it if necessary.
 * @param path the API path of the namespace's Secrets
 * @param written.found the result of {@link readSecret}
 * @throws ApiError, or Error when the Secret has changed since it was read
 */
export async function writeSecret(
  api: Api,
  path: string,
  written: { name: string; found: FoundSecret | undefined; values: Values },
): Promise<void> {
  const { name, found, values } = written;
  const data = Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );
  try {
    if (found === undefined) {
      const metadata = { name, labels: { [LABELS.name]: APP } };
      const body = { apiVersion: 'v1', kind: 'Secret', metadata, type: 'Opaque', data };
      await api.call({ verb: 'create', path, body });
    } else {
      const metadata = { resourceVersion: found.resourceVersion };
      await api.call({ verb: 'patch', path: `${path}/${name}`, body: { metadata, data } });
    }
  } catch (error) {
    if (hasStatus(error, CONFLICT)) {
      throw new Error(
        `Another operator wrote the Secret ${name} at the same time. Reading it again.`,
        {
          cause: error,
        },
      );
    }
    throw error;
  }
}
