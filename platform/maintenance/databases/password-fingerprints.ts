/*
 * Each statement that sets a password also stores a hash of the password (its fingerprint) in the
 * account's `holdfast` attribute. The attribute is replicated, cloned and backed up with the
 * account. By reading the fingerprint, holdfast can tell whether an interrupted password change was
 * committed, and whether a saved password matches an account restored from a backup.
 */

/**
 * Builds the ATTRIBUTE clause of CREATE USER or ALTER USER. If an optional argument is omitted, the
 * account keeps that attribute's current value.
 * @param storedWith the key of the account's password in holdfast's password store
 */
export const marked = (mark: string, storedWith?: string, role?: string): string =>
  `ATTRIBUTE '${JSON.stringify({ holdfast: mark, holdfast_database: storedWith, holdfast_role: role })}'`;
