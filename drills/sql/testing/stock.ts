import { SHOP } from '../../../testing/harness/gateway.ts';
import type { PlainServer } from '../../../testing/harness/stock-server.ts';
import type { Endpoint } from '../index.ts';

/** Creates an application's account on a stock server, and returns endpoints that all lead there. */
export async function endpointsOn({ sql, port }: PlainServer, count: number): Promise<Endpoint[]> {
  await sql(`CREATE DATABASE shop; CREATE USER shop IDENTIFIED BY '${SHOP.password}';
    GRANT ALL ON shop.* TO shop; GRANT XA_RECOVER_ADMIN ON *.* TO shop`);
  return Array.from({ length: count }, (_, index) => ({
    ...SHOP,
    name: `stock-${index}`,
    port,
    readPort: port,
  }));
}
