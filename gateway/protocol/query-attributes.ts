import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { COM } from './constants.ts';
import { skipStart } from './large-command.ts';
import { Fields } from './packets.ts';

/*
 * The gateway advertises support for query attributes, and removes the attributes from each
 * command. Without the advertised capability, libmysqlclient would still send attributes with a
 * prepared statement, and MySQL would misread the statement's parameters.
 */

/** Offsets in a COM_STMT_EXECUTE packet. */
export const FLAGS_OFFSET = 5;
export const PARAMETERS_OFFSET = 10;
const HAS_COUNT = 8;

/** The size of each fixed-size value, by type code. Values of other types have a length prefix. */
export const FIXED_BYTES: Readonly<Record<number, number>> = {
  1: 1,
  2: 2,
  3: 4,
  4: 4,
  5: 8,
  8: 8,
  244: 1,
};

/**
 * Removes the attributes from a COM_QUERY, in place.
 * @throws ProtocolError
 */
export function queryWithoutAttributes(packet: Buffer): Buffer {
  const fields = new Fields(packet, 1);
  const count = fields.length();
  if (fields.length() !== 1 || count > 0xff_ff)
    throw new ProtocolError('Query attributes are malformed');
  if (count > 0) skipAttributes(fields, count);
  packet[fields.offset - 1] = COM.query;
  return skipStart(packet, fields.offset - 1);
}

function skipAttributes(fields: Fields, count: number): void {
  const nulls = fields.bytes(Math.ceil(count / 8));
  fields.skip(1);
  const types = Array.from({ length: count }, () => {
    const type = fields.integer(2) & 0xff;
    fields.skip(fields.length());
    return type;
  });
  for (const [index, type] of types.entries())
    if (!(nulls.readUInt8(index >> 3) & (1 << (index % 8))))
      fields.skip(FIXED_BYTES[type] ?? fields.length());
}

/**
 * Removes the query attributes from a COM_STMT_EXECUTE packet, in place. The attributes' values are
 * left as trailing bytes after the parameter values, where MySQL ignores them.
 * @returns undefined if the packet has fewer values than the statement has parameters
 */
export function executionWithoutAttributes(packet: Buffer, parameters: number): Buffer | undefined {
  const fields = new Fields(packet);
  fields.skip(PARAMETERS_OFFSET);
  packet[FLAGS_OFFSET] = packet.readUInt8(FLAGS_OFFSET) & ~HAS_COUNT;
  if (parameters === 0) return packet;
  const count = fields.length();
  if (count < parameters || count > 0xff_ff) return undefined;
  let kept = PARAMETERS_OFFSET;
  const keep = (length: number): void => {
    for (const end = kept + length; kept < end; kept += 1) packet[kept] = fields.integer(1);
  };
  const nullBytes = Math.ceil(parameters / 8);
  keep(nullBytes);
  fields.skip(Math.ceil(count / 8) - nullBytes);
  keep(1);
  const types = packet[kept - 1] === 0 ? 0 : count;
  for (let index = 0; index < types; index += 1) {
    if (index < parameters) keep(2);
    else fields.skip(2);
    fields.skip(fields.length());
  }
  packet.copyWithin(fields.offset - kept, 0, kept);
  return skipStart(packet, fields.offset - kept);
}
