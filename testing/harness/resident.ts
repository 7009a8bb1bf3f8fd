import { readFileSync } from 'node:fs';
import type { SqlSession } from '../../drills/harness/sql.ts';

/** It must be below `max_allowed_packet`. */
const STEP_BYTES = 16 * 2 ** 20;

const residentBytes = (pid: number): number =>
  1024 * Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);

/**
 * Grows a mysqld to a resident size, for as long as the session lasts. The text of prepared statements
 * costs the kernel as much as a buffer pool, and needs no disk.
 */
export async function growResident(sql: SqlSession, pid: number, gibibytes: number): Promise<void> {
  await sql.query(`SET @ballast = CONCAT('DO /*', SPACE(${STEP_BYTES}), '*/ 0')`);
  for (let step = 0; residentBytes(pid) < gibibytes * 2 ** 30; step += 1)
    await sql.query(`PREPARE ballast${step} FROM @ballast`);
  await sql.query('SET @ballast = NULL');
}
