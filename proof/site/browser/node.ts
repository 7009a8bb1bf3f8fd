/** What the operator's code imports and a browser does not have. */

/** Also on pages that came without TLS, where `crypto.randomUUID` is missing. */
export const randomUUID = (): string =>
  [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16)).join('');

/** The simulation has connections of its own. */
export function createConnection(): never {
  throw new Error('A browser cannot connect to MySQL.');
}
