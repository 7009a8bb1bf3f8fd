import type { Connection } from 'mysql2/promise';
import type { TestStack } from '../../testing/harness/test-stack.ts';

/** Creates the database `shop` with the table `orders`, and connects to it through the gateway. */
export async function connectApplication(
  stack: TestStack,
  count: number,
): Promise<readonly Connection[]> {
  const uri = await stack.output('database', 'create', 'shop');
  const connections: Connection[] = [];
  while (connections.length < count) connections.push(await stack.logIn({ uri }));
  await connections[0]?.query('CREATE TABLE orders (id INT PRIMARY KEY)');
  return connections;
}
