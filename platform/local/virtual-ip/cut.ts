import { readFileSync } from 'node:fs';
import { argvOf, run } from '../../../common/system/run.ts';
import { pathsIn } from '../stack/layout.ts';
import { FRONT } from './addresses.ts';
import type { RelayFile } from './forward.ts';
import type { AgentFile } from './keepalived-process.ts';
import { agentFilesIn } from './node.ts';
import { relayFileIn } from './specs.ts';

/**
 * Partitions one nginx from its clients and VRRP peers, or reconnects it. Its network interface
 * stays up, so only missing VRRP advertisements reveal the fault.
 */
export async function setCut(dataDir: string, index: number, isCut: boolean): Promise<void> {
  const read = (path: string): unknown => JSON.parse(readFileSync(path, 'utf8'));
  const { enterHub } = read(relayFileIn(dataDir)) as RelayFile;
  const { settings } = agentFilesIn(pathsIn(dataDir).process(`keepalived-${index}`));
  const { ip } = (read(settings) as AgentFile).programs;
  const bridge = isCut ? ['nomaster'] : ['master', FRONT.name];
  const command = argvOf(ip, ['link', 'set', 'dev', `${FRONT.name}${index}`, ...bridge]);
  await run([...enterHub, ...command], { env: ip.env });
}
