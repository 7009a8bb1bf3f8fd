/** Where one MySQL member listens. */
export interface MemberAddress {
  /** Stable name, such as `mysql-0`. */
  readonly name: string;
  readonly host: string;
  /** The port for clients and replication. */
  readonly port: number;
  /** MySQL's `admin_port`, which accepts connections even when `max_connections` is reached. */
  readonly adminPort: number;
}

/** A host with a port. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

export const isSameEndpoint = (one: Endpoint, other: Endpoint): boolean =>
  one.host === other.host && one.port === other.port;

/** Endpoints in the form that {@link parseEndpoints} reads. */
export const endpointsText = (endpoints: readonly Endpoint[]): string =>
  endpoints.map(({ host, port }) => `${host}:${port}`).join(',');

const PORT = String.raw`(\d{1,5})`;
const MEMBER = new RegExp(String.raw`^([a-z0-9][a-z0-9-]{0,62})=([^\s:=,/]+):${PORT}/${PORT}$`);
const ENDPOINT = new RegExp(String.raw`^([^\s:=,/]+):${PORT}$`);

/**
 * Parses `mysql-0=127.0.0.1:18000/18010,mysql-1=…`: name, host, port, admin port.
 * @throws Error that names the invalid entry or the duplicate name
 */
export function parseMembers(list: string): readonly MemberAddress[] {
  const members = list.split(',').map((entry) => {
    const [, name, host, port, adminPort] = MEMBER.exec(entry.trim()) ?? [];
    if (name === undefined || host === undefined)
      throw new Error(
        `expected NAME=HOST:PORT/ADMIN_PORT, separated by commas, not ${JSON.stringify(entry)}`,
      );
    return { name, host, port: Number(port), adminPort: Number(adminPort) };
  });
  const twice = members.find(
    ({ name }, index) => members.findIndex((other) => other.name === name) !== index,
  );
  if (twice !== undefined) throw new Error(`member ${twice.name} is listed twice`);
  return members;
}

/** The definition of MYSQL_MEMBERS, shared by all programs that connect to the members. */
export const MEMBERS_SETTING = {
  variable: 'MYSQL_MEMBERS',
  parse: parseMembers,
  meaning: 'comma-separated list of all MySQL members, each as NAME=HOST:PORT/ADMIN_PORT',
} as const;

/** Members in the form that {@link parseMembers} reads. */
export const membersText = (members: readonly MemberAddress[]): string =>
  members
    .map(({ name, host, port, adminPort }) => `${name}=${host}:${port}/${adminPort}`)
    .join(',');

/**
 * Reads `127.0.0.1:18030,127.0.0.1:18031`.
 * @throws Error that says which entry is wrong
 */
export function parseEndpoints(list: string): readonly Endpoint[] {
  return list.split(',').map((entry) => {
    const [, host, port] = ENDPOINT.exec(entry.trim()) ?? [];
    if (host === undefined)
      throw new Error(`expected HOST:PORT, separated by commas, not ${JSON.stringify(entry)}`);
    return { host, port: Number(port) };
  });
}

/**
 * How many replicas must acknowledge a commit: A = ⌊(N−1)/2⌋.
 * @param members N, the number of members of the cluster
 */
export const acknowledgments = (members: number): number => Math.floor((members - 1) / 2);

/**
 * How many members a failover must fence: N − A, where A is {@link acknowledgments}. Every
 * acknowledged commit is on A + 1 members, so at least one fenced member has it.
 * @param members N, the number of members of the cluster
 */
export const quorum = (members: number): number => members - acknowledgments(members);

/**
 * The MySQL variable that holds a hash of the configuration with which a member has started. It is
 * read-only, and has no effect on the server.
 */
export const CONFIGURATION_VARIABLE = 'report_user';
