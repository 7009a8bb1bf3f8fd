import { BACKUP_API, operatorToken } from '../../../common/deployment/operator-api.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import { requestBackup } from './now.ts';

/**
 * Implements `holdfast backup adopt`.
 * @param port the port of the backup process, on this machine or in this pod
 * @param password the password of the replication account
 */
export async function adopt(port: number, password: string): Promise<number> {
  print(await requestBackup(port, operatorToken(password), BACKUP_API.adopt));
  return EXIT.ok;
}
