import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingToolchains, requireToolchains, versionCheck } from './toolchains.ts';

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

test('versionCheck() compares versions numerically, and rejects a command that prints none', async () => {
  const outputs = ['Maven 3.9.11, Java 25.0.3', 'Maven 3.10', 'go3.10.3 linux', 'Maven 4.0.0', ''];
  const toolchains = outputs.map((text) => [text, versionCheck(`echo ${text}`, '3.10')] as const);
  assert.deepEqual(await missingToolchains(toolchains), ['Maven 3.9.11, Java 25.0.3', '']);
});
