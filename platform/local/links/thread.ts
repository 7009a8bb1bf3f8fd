import { parentPort, workerData } from 'node:worker_threads';
import { Link } from './link.ts';
import type { LinksData, LinkCommand } from './links.ts';

/**
 * The links' worker thread. It opens the links, and then executes commands from the main thread.
 */
const { ways, connections } = workerData as LinksData;
const links = await Promise.all(ways.map(({ port, targetPort }) => Link.open(port, targetPort)));

const counting = setInterval(() => {
  for (const [index, link] of links.entries()) Atomics.store(connections, index, link.connections);
}, 20);

parentPort?.on('message', (command: LinkCommand) => {
  if (command === 'close') {
    clearInterval(counting);
    parentPort?.close();
    for (const link of links) void link.close();
    return;
  }
  const link = links[command.link];
  if (link !== undefined) Reflect.apply(link[command.method], link, command.args);
});
parentPort?.postMessage('open', []);
