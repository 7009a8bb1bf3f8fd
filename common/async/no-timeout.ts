/** The longest timer of Node.js, 24 days, as the timeout of work that grows with the data. */
export const NO_TIMEOUT_MS = 2 ** 31 - 1;
