import assert from 'node:assert/strict';
import { credentials, startObjectStore } from '../../../data/backup/testing/object-store.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';

/** Starts a database-only stack that backs up to an object store, with the database `shop`. */
export async function startInstallation(...options: readonly string[]) {
  const store = await startObjectStore();
  // Commands need the credentials too.
  Object.assign(process.env, credentials('first'));
  const env = {
    BACKUP_REPOSITORY: store.location,
    HOLDFAST_DATABASE_ONLY: 'true',
    BACKUP_UPLOAD_SECONDS: '5',
  };
  const stack = await (await TestStack.create({ env })).start(...options);
  await stack.output('database', 'create', 'shop');
  const login = { ...(await stack.loginOf('shop')), multipleStatements: true };
  await stack.output('backup');
  const since = new Date().toISOString();
  return {
    store,
    stack,
    login,
    app: await stack.logIn(login),
    /** Waits until `backup changes` lists a statement. @returns its GTID */
    gtidOf: async (statement: string): Promise<string> => {
      const now = new Date().toISOString();
      const line = new RegExp(String.raw`^\S+  (\S+)  ${statement}`, 'gm');
      for (let tries = 0; tries < 100; tries += 1) {
        const found = [
          ...(await stack.output('backup', 'changes', '--from', since)).matchAll(line),
        ];
        if (found.length > 0) return found.at(-1)?.[1] ?? '';
      }
      return assert.fail(`backup changes does not list ${statement}, which ran before ${now}`);
    },
    end: async () => {
      await stack.discard();
      store.stop();
    },
  };
}
