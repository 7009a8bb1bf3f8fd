/* With `NODE_OPTIONS=--import=THIS_FILE`, a stack's gateways are the mutant. */

if (process.argv[1]?.endsWith('/gateway/main.ts') === true)
  await import('../../../../gateway/testing/without-resolution.ts');
