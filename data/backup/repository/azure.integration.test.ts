import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { test } from 'node:test';
import { renew, tls } from '../../../testing/harness/certificate.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { repositoryIn } from '../testing/repository.ts';

/* Runs restic against a server that fails every request in the way of Azure Blob Storage. */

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
    const repository = repositoryIn(temporaryDirectory('holdfast-azure-'), 'azure:box:/');
    await assert.rejects(repository.find(), new RegExp(`; ERROR CODE: ${code}`));
  });
