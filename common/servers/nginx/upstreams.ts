import type { ClusterEdge, NginxSettings } from './settings.ts';
import { quoted } from './syntax.ts';

/**
 * How many times the ClusterIP is listed as an upstream server. nginx tries each entry once, and
 * each attempt may reach a different pod.
 */
const CLUSTER_IP_ATTEMPTS = 3;

const clusterServers = (zone: string, { webHost, webPodsHost, webPort }: ClusterEdge): string => `\
    zone ${zone} 256k;
${`    server ${webHost}:${webPort} resolve max_fails=0;\n`.repeat(CLUSTER_IP_ATTEMPTS)}\
    server ${webPodsHost}:${webPort} resolve max_fails=0 backup;`;

const addressOf = (server: number | string): string =>
  typeof server === 'number' ? `127.0.0.1:${server}` : quoted(server);

const servers = ({ webPorts, cluster }: NginxSettings): string =>
  cluster === undefined
    ? webPorts.map((server) => `    server ${addressOf(server)} max_fails=0;`).join('\n')
    : `${clusterServers('web', cluster)}
    # A connection stays with its pod. New pods get their share as connections are replaced.
    keepalive_time 5s;`;

/**
 * The maximum number of idle keep-alive connections to Koa. Each costs Koa a few kilobytes for up
 * to four seconds.
 */
const KEPT_UPSTREAM = 4096;

const upstream = (settings: NginxSettings): string => `  upstream web {
    least_conn;
${servers(settings)}
    # With more requests than this at a time, connections are closed after their answers.
    keepalive ${KEPT_UPSTREAM};
    # A Koa that stops closes idle connections after 5 s. None must be used at that moment.
    keepalive_timeout 4s;
    keepalive_requests 100000;
  }`;

/**
 * An upstream without connection reuse, for the self-test, and for requests that a Koa pod hands
 * back to nginx for a retry. A reused connection to the ClusterIP would send the retry to the same
 * pod.
 */
const unpooledUpstream = (settings: NginxSettings): string =>
  settings.cluster === undefined
    ? `
  upstream web_unpooled {
${servers(settings)}
  }`
    : `
  upstream web_unpooled {
${clusterServers('web_unpooled', settings.cluster)}
    keepalive 1;
    keepalive_requests 1;
  }`;

/** The `upstream` blocks: how nginx reaches the Koa processes. */
export const upstreams = (settings: NginxSettings): string =>
  upstream(settings) + unpooledUpstream(settings);
