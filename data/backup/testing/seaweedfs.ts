import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reservePorts } from '../../../drills/harness/ports.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';

/** The prefix of a SeaweedFS installation, such as conda-forge's. */
export const SEAWEEDFS_DIR = process.env['SEAWEEDFS_DIR'];

const PORTS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
  `${part}.port`,
  `${part}.port.grpc`,
]);

/**
 * Starts a real S3 server on loopback.
 * @param keys the secret of each access key
 */
export async function startSeaweedFs(
  keys: Readonly<Record<string, string>>,
): Promise<{ readonly port: number; readonly stop: () => void }> {
  const directory = temporaryDirectory('holdfast-s3-');
  const port = await reservePorts();
  const credentials = Object.entries(keys).map(([accessKey, secretKey]) => ({
    accessKey,
    secretKey,
  }));
  const identity = { name: 'backup', credentials, actions: ['Admin', 'Read', 'List', 'Write'] };
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities: [identity] }));
  const options = [
    ...PORTS.map((name, index) => `${name}=${port + index}`),
    ...['s3', 'filer'].map((part) => `${part}.localSocket=${join(directory, part)}.sock`),
    ...'dir=. ip=127.0.0.1 ip.bind=127.0.0.1 s3 s3.config=s3.json s3.port.iceberg=0'.split(' '),
    ...'master.telemetry=false master.electionTimeout=1s master.volumeSizeLimitMB=1024 volume.max=30'.split(
      ' ',
    ),
  ];
  const args = ['server', ...options.map((option) => `-${option}`)];
  const child = spawn(join(SEAWEEDFS_DIR ?? '', 'bin/weed'), args, {
    cwd: directory,
    stdio: 'ignore',
  });
  const stop = (): void => void child.kill('SIGKILL');
  process.once('exit', stop);
  await waitFor(
    'SeaweedFS',
    async () => (await fetch(`http://127.0.0.1:${port}/status`)).ok,
    60_000,
    200,
  );
  return { port, stop };
}
