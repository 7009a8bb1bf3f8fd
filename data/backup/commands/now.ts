import { BACKUP_API, operatorToken } from '../../../common/deployment/operator-api.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { ask, fetchJson } from '../../../common/system/http.ts';
import { EXIT } from '../../../common/terminal/command.ts';
import { progressDisplay } from '../../../common/terminal/display.ts';
import type { BackupView } from '../status.ts';

const POLL_MS = 500;
const UPLOAD_MS = 15_000;

/**
 * Requests a full backup from the backup process, and shows its progress.
 * @param port the port of the backup process, on this machine or in this pod
 * @param password the password of the replication account
 */
export async function copyNow(port: number, password: string): Promise<number> {
  const { progress, close } = progressDisplay(process.stdout);
  const show = async (): Promise<void> => {
    const { work } = (await fetchJson(port, '/status', POLL_MS)) as BackupView;
    if (work !== null) progress.busy('full backup', work);
  };
  const showing = setInterval(() => void show().catch(() => undefined), POLL_MS);
  try {
    progress.done('full backup', await requestBackup(port, operatorToken(password)));
    return EXIT.ok;
  } finally {
    clearInterval(showing);
    close();
  }
}

/**
 * Requests a full backup or another operation, waits for it, and returns the backup process's message.
 * @throws Problem with the reason if the backup fails
 */
export async function requestBackup(
  port: number,
  token: string,
  path: string = BACKUP_API.copy,
): Promise<string> {
  const headers = { authorization: `Bearer ${token}` };
  const request = { method: 'POST', path, headers } as const;
  // There is no timeout, because a full backup may take hours.
  const response = await ask(port, request, new AbortController().signal).catch(
    (cause: unknown) => {
      const remedy = 'Check npx holdfast logs backup, then retry';
      throw new Problem(`The backup process exited before it had finished. ${remedy}.`, {
        code: 'UNAVAILABLE',
        cause,
      });
    },
  );
  const { text } = JSON.parse(response.body) as { readonly text: string };
  if (response.status !== 200) throw new Problem(text, { code: 'BACKUP_FAILED' });
  return text;
}

/**
 * Has a running backup process upload what it has, so that a restore can reach the last seconds. A
 * failure is ignored, because the restore reports what the repository lacks.
 */
export async function requestUpload(port: number, password: string): Promise<void> {
  const headers = { authorization: `Bearer ${operatorToken(password)}` };
  const request = { method: 'POST', path: BACKUP_API.upload, headers } as const;
  await ask(port, request, AbortSignal.timeout(UPLOAD_MS)).catch(() => undefined);
}
