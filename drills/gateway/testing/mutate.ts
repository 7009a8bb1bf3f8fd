/*
 * Preload this file with `NODE_OPTIONS=--import=…` to disable the gateway's check of whether an
 * interrupted commit succeeded. A test uses it to prove that the drills detect such a bug.
 */

if (process.argv[1]?.endsWith('/gateway/main.ts') === true)
  await import('../../../gateway/testing/without-resolution.ts');
