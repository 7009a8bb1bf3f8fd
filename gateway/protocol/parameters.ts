import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { Fields } from './packets.ts';
import { FIXED_BYTES, PARAMETERS_OFFSET } from './query-attributes.ts';

/** Offsets in a COM_STMT_SEND_LONG_DATA packet. */
const LONG_DATA = { parameter: 5, value: 7 };

/**
 * Returns the values of an execution's parameters that have a variable length, such as strings.
 * @param packet a COM_STMT_EXECUTE with the parameters' types. If it is malformed, which MySQL will
 * report, values are missing
 */
export function stringParameters(
  packet: Buffer,
  count: number,
  longData: readonly Buffer[],
): readonly Buffer[] {
  const long = Map.groupBy(longData, (one) => new Fields(one, LONG_DATA.parameter).integer(2));
  const values: Buffer[] = Array.from(long.values(), (parts) =>
    Buffer.concat(parts.map((part) => part.subarray(LONG_DATA.value))),
  );
  try {
    const fields = new Fields(packet, PARAMETERS_OFFSET);
    const nulls = fields.bytes(Math.ceil(count / 8));
    fields.skip(1);
    const types = Array.from({ length: count }, () => fields.integer(2) & 0xff);
    for (const [index, type] of types.entries()) {
      if (long.has(index) || nulls.readUInt8(index >> 3) & (1 << (index % 8))) continue;
      const bytes = FIXED_BYTES[type];
      if (bytes === undefined) values.push(fields.string());
      else fields.skip(bytes);
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
  }
  return values;
}
