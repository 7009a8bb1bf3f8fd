import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireToolchains } from './toolchains.ts';

test('requireToolchains() fails with an error that names every missing or broken toolchain', async () => {
  const toolchains = [
    ['Go', ['holdfast-no-such-program']],
    ['a shell', ['true']],
    ['Maven', ['false']],
  ] as const;
  await assert.rejects(requireToolchains(toolchains), {
    code: 'PROGRAM_MISSING',
    message:
      'This drill requires programs that are not on PATH: Go; Maven. Install them and retry.',
  });
});
