import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireToolchains } from './toolchains.ts';

test('names every toolchain that is missing or broken', async () => {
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
