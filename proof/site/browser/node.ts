/** Browser substitutes for the Node.js modules that the operator's code imports. */

/** Unlike `crypto.randomUUID`, this also works on pages that are served without TLS. */
export const randomUUID = (): string =>
  [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16)).join('');

/** A stub for mysql2. It is never called, because the simulation provides its own connections. */
export function createConnection(): never {
  throw new Error('A browser cannot connect to MySQL.');
}
