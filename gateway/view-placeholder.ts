import type { Statement } from './decide/statement.ts';

const MAX_BYTES = 512 * 1024;
const NAME = '`[^`\\n]+`';
const PLACEHOLDER = new RegExp(
  `^(.\\s*CREATE TABLE (?:IF NOT EXISTS )?${NAME}\\(\\n(?:${NAME} int,\\n)*${NAME} int\\n\\) ?ENGINE=)(?:MyISAM|MEMORY)\\b`,
);

/**
 * myloader creates an empty placeholder table for each view, and drops it later. The members
 * disable that table's engine (MyISAM or MEMORY), so the exact statement that mydumper writes is
 * changed to InnoDB. Any other table with those engines is refused.
 * @param packet COM_QUERY or COM_STMT_PREPARE
 */
export function withPlaceholderEngine(packet: Buffer, { kind }: Statement): Buffer {
  if (kind !== 'ddl' || packet.length > MAX_BYTES) return packet;
  return Buffer.from(packet.toString('latin1').replace(PLACEHOLDER, '$1InnoDB'), 'latin1');
}
