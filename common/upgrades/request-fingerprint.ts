/*
 * The request fingerprint that is stored with an idempotency key. Release 0.1.0 included null
 * fields. The current format omits them, so that a client can retry across a deployment that adds
 * an optional field.
 */

/** The fields of a property in 0.1.0. */
const OLD_FIELDS = new Set([
  'address',
  'suburb_name',
  'property_type',
  'bedrooms',
  'bathrooms',
  'carparks',
  'land_size',
  'price',
  'sold_time',
  'link',
]);

/**
 * Executes a write, and accepts a stored fingerprint of either format.
 * @param write receives the fields for the fingerprint
 * @throws KeyReused when the stored fingerprint matches neither format
 */
export async function withEitherFingerprint<T>(
  values: object,
  write: (fields: readonly unknown[]) => Promise<T>,
): Promise<T> {
  const fields = Object.entries(values);
  const given = fields.filter(([, value]) => value !== null);
  try {
    return await write(given);
  } catch (error) {
    const old = fields.filter(([name, value]) => value !== null || OLD_FIELDS.has(name));
    const isReused = error instanceof Error && error.name === 'KeyReused';
    if (!isReused || old.length === given.length) throw error;
    return write(old);
  }
}
