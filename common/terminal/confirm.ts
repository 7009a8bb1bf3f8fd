import { createInterface } from 'node:readline/promises';
import { Problem } from '../errors/problem.ts';

/**
 * Prompts for a confirmation on the terminal.
 * @param consequence what will happen, a whole sentence
 * @throws Problem when there is no terminal
 */
export async function isConfirmed(consequence: string): Promise<boolean> {
  if (!process.stdin.isTTY) {
    throw new Problem(`${consequence} Standard input is not a terminal, so add --yes to confirm.`, {
      code: 'CONFIRMATION_REQUIRED',
    });
  }
  const lines = createInterface({ input: process.stdin, output: process.stdout });
  try {
    const response = await lines.question(`${consequence} Continue? (yes/no) `);
    return response.trim().toLowerCase() === 'yes';
  } finally {
    lines.close();
  }
}
