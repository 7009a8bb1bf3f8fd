import type { Statement } from '../decide/statements/statement.ts';

const MAX_BYTES = 512 * 1024;
const NAME = '`[^`\\n]+`';
const PLACEHOLDER = new RegExp(
  `^(.\\s*CREATE TABLE (?:IF NOT EXISTS )?${NAME}\\(\\n(?:${NAME} int,\\n)*${NAME} int\\n\\) ?ENGINE=)(?:MyISAM|MEMORY)\\b`,
);

/**
 * Changes the engine of mydumper's view placeholders to InnoDB. myloader creates an empty MyISAM or
 * MEMORY table for each view, and drops the table later, but both engines are disabled on the
 * members. Only the exact statement that mydumper writes is changed, so other tables with those
 * engines are still refused.
 * @param packet COM_QUERY or COM_STMT_PREPARE
 */
export function withPlaceholderEngine(packet: Buffer, { kind }: Statement): Buffer {
  if (kind !== 'ddl' || packet.length > MAX_BYTES) return packet;
  return Buffer.from(packet.toString('latin1').replace(PLACEHOLDER, '$1InnoDB'), 'latin1');
}
