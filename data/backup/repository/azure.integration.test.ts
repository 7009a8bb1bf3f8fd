import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { test } from 'node:test';
import { findRestic } from '../../../platform/local/programs/programs.ts';
import { renew, tls } from '../../../testing/harness/certificate.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { Repository } from './repository.ts';

/* Runs restic against a server that fails every request in the way of Azure Blob Storage. */

const restic = await findRestic();
await renew('localhost');

for (const [status, code, how] of [
  [403, 'AuthorizationPermissionMismatch', 'is permanent'],
  [409, 'ContainerBeingDeleted', 'restic retries'],
])
  test(`reports Azure's error code for a failure that ${how}`, async (t) => {
    const pem = { key: readFileSync(tls.key), cert: readFileSync(tls.certificate) };
    const server = createServer(pem, (_request, response) =>
      response.writeHead(status, 'Failed', { 'x-ms-error-code': code }).end(),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close());
    Object.assign(process.env, {
      // restic begins its URL with the account name.
      AZURE_ACCOUNT_NAME: `localhost:${server.address().port}/account`,
      AZURE_ACCOUNT_SAS: 'sig=test',
      RESTIC_CACERT: tls.ca,
    });
    const cacheDir = temporaryDirectory('holdfast-azure-');
    const repository = new Repository({ restic, location: 'azure:box:/', password: 'a', cacheDir });
    await assert.rejects(repository.find(), new RegExp(`; ERROR CODE: ${code}`));
  });
