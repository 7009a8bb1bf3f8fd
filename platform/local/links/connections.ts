import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { groupMembers } from '../../../common/system/processes.ts';

/** An established connection, as one of its ends sees it. */
export interface TcpEntry {
  readonly localPort: number;
  readonly remotePort: number;
  /** The socket's inode number. */
  readonly inode: string;
}

/** Reads the established connections in /proc/net/tcp. */
export function parseTcp(text: string): readonly TcpEntry[] {
  const lines = text
    .split('\n')
    .slice(1)
    .map((line) => line.trim().split(/\s+/));
  return lines.flatMap(([, local, remote, state, ...rest]) =>
    state === '01'
      ? [{ localPort: portOf(local), remotePort: portOf(remote), inode: rest[5] ?? '' }]
      : [],
  );
}

/** Parses the hexadecimal port of an address such as `0100007F:1F40`. */
const portOf = (address = ''): number => Number.parseInt(address.split(':')[1] ?? '', 16);

/**
 * The ports of all clients that are connected to a process group.
 * @param ignored ports of the process group whose clients do not count
 * @returns null on systems other than Linux
 */
export function clientPortsOf(
  group: number,
  ignored: readonly number[] = [],
): ReadonlySet<number> | null {
  if (process.platform !== 'linux') return null;
  const counted = connectionsOf(group).filter(({ localPort }) => !ignored.includes(localPort));
  return new Set(counted.map(({ remotePort }) => remotePort));
}

/**
 * The ports that a process group uses as a client.
 * @throws Error on systems other than Linux
 */
export function ownPortsOf(group: number): readonly number[] {
  if (process.platform === 'linux') return connectionsOf(group).map(({ localPort }) => localPort);
  throw new Error(
    'This drill requires Linux, because it reads the connections of a process from /proc.',
  );
}

function connectionsOf(group: number): readonly TcpEntry[] {
  const inodes = new Set(groupMembers(group).flatMap(({ pid }) => socketsOf(pid)));
  const all = parseTcp(readFileSync('/proc/net/tcp', 'utf8'));
  return all.filter(({ inode }) => inodes.has(inode));
}

/** The inodes of a process's sockets; none when the process is gone. */
function socketsOf(pid: number): readonly string[] {
  const directory = `/proc/${pid}/fd`;
  try {
    return readdirSync(directory).flatMap((fd) => socketAt(`${directory}/${fd}`));
  } catch {
    return [];
  }
}

/**
 * The inode from a link target such as `socket:[12345]`. Empty for a descriptor that is not a
 * socket.
 */
function socketAt(path: string): readonly string[] {
  try {
    return /^socket:\[(\d+)\]$/.exec(readlinkSync(path))?.slice(1) ?? [];
  } catch {
    // The file descriptor was closed after the directory was listed.
    return [];
  }
}
