/*
 * The supervised process `keepalived-N`. In the network namespace of `nginx-N`, it runs the agent
 * that configures and monitors keepalived. The only argument is the directory with `agent.json`.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { Problem } from '../../../common/errors/problem.ts';
import { runAgent, type AgentOptions } from '../../../common/servers/keepalived/agent.ts';
import type { NodeSettings } from '../../../common/servers/keepalived/node.ts';
import { errorText, EXIT, print } from '../../../common/terminal/command.ts';
import { agentFilesIn } from './node.ts';

/** The content of `agent.json`. */
export interface AgentFile extends Pick<AgentOptions, 'programs' | 'listen'> {
  readonly node: NodeSettings;
}

const [directory = ''] = process.argv.slice(2);
const files = agentFilesIn(directory);
const read = (): AgentFile => JSON.parse(readFileSync(files.settings, 'utf8')) as AgentFile;

function settings(): NodeSettings {
  const { node } = read();
  return existsSync(files.leaving) ? { ...node, healthUrls: [] } : node;
}

const stopping = new AbortController();
process.on('SIGTERM', () => stopping.abort());
writeFileSync(files.pid, String(process.pid));
try {
  const { programs, listen } = read();
  const log = (line: string): void => print(`${new Date().toISOString()} ${line}`);
  await runAgent(
    { programs, listen, directory, settings, log, leavesRules: true },
    stopping.signal,
  );
} catch (error) {
  if (!(error instanceof Problem)) throw error;
  process.stderr.write(errorText(error.message, error.code));
  process.exitCode = EXIT.failed;
}
