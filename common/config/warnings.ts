/** Prints warnings on standard error. */
export function printWarnings(warnings: readonly string[]): void {
  for (const warning of warnings)
    process.stderr.write(`Warning: ${warning.replaceAll(/\p{Cc}/gu, '?')}\n`);
}
