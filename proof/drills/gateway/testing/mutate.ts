/*
 * Preload this file with `NODE_OPTIONS=--import=…` to disable commit resolution in the gateways.
 */

if (process.argv[1]?.endsWith('/gateway/main.ts') === true)
  await import('../../../../gateway/testing/without-resolution.ts');
