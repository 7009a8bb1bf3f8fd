import { LOOPBACK } from '../../../common/names.ts';
import type { Address } from '../../maintenance/databases/adapter.ts';
import { membersFrom } from '../stack/layout.ts';

/** The fields of the supervisor's status that determine the MySQL address for applications. */
interface Status {
  readonly basePort: number;
  readonly operator: { readonly primary: string | null } | null;
  readonly gateway?: { readonly host: string; readonly port: number };
}

/**
 * The MySQL address for applications: the gateway's, or without a gateway the current primary's.
 * Undefined if there is neither.
 */
export function addressOf({ basePort, operator, gateway }: Status): Address | undefined {
  if (gateway !== undefined) {
    const host = ['0.0.0.0', '::'].includes(gateway.host) ? LOOPBACK : gateway.host;
    return { host, port: gateway.port, followsFailovers: true };
  }
  const primary = membersFrom(basePort).find(({ name }) => name === operator?.primary);
  return primary && { host: primary.host, port: primary.port, followsFailovers: false };
}
