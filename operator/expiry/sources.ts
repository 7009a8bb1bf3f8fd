import { readFile } from 'node:fs/promises';
import {
  CERTIFICATE_PATH,
  certificateExpiries,
  type ServedChain,
  type Server,
} from '../../common/expiry/certificates.ts';
import type { Expiry } from '../../common/expiry/expiry.ts';
import { fetchJsonFrom } from '../../common/system/http.ts';
import type { Context } from '../act/context.ts';
import { servingPrimary } from '../decide/roles.ts';
import type { Gateways } from '../history/sessions.ts';
import { adminSession, type Access } from '../mysql/poller.ts';
import { readPasswordExpiries } from './passwords.ts';

const GATEWAY_MS = 2000;

/** Reads some of the things that expire. Rejects if they are unknown at the moment. */
export type Source = () => Promise<readonly Expiry[]>;

type Platform = Parameters<typeof certificateExpiries>[2];

/**
 * A certificate in a file. A file that does not exist has nothing that expires.
 * @param ca the CA certificates (PEM) with which this process verifies the server
 */
export const certificateFile =
  (server: Server, path: string, platform: Platform, ca = ''): Source =>
  async () => {
    const pem = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined;
      throw error;
    });
    return pem === undefined ? [] : certificateExpiries(server, `${pem}\n${ca}`, platform);
  };

/**
 * The certificate that the gateways present, which differs from their files after a rejected renewal.
 * If the gateways differ, the earliest expiry counts. Only shard 0 reports it.
 */
export const gatewayCertificate =
  ({ shard, list }: Gateways, platform: Platform): Source =>
  async () => {
    const gateways = shard === 0 ? await list() : [];
    const responses = await Promise.allSettled(
      gateways.flatMap(({ host, port }) =>
        host === undefined ? [] : fetchJsonFrom({ host, port }, CERTIFICATE_PATH, GATEWAY_MS),
      ),
    );
    const chains = responses.flatMap((one) =>
      one.status === 'fulfilled' ? (one.value as ServedChain).chain : [],
    );
    if (chains.length === 0 && gateways.length > 0) throw new Error('No gateway responds');
    const latestFirst = [...new Set(chains)]
      .flatMap((chain) => certificateExpiries('gateway', chain, platform))
      .toSorted((a, b) => b.expiresAt - a.expiresAt);
    return [...new Map(latestFirst.map((one) => [one.name, one])).values()];
  };

/** The passwords on the primary. */
export const accountPasswords =
  ({ platform, watch }: Context, access: Access): Source =>
  async () => {
    const primary = servingPrimary(watch.known());
    const member = platform.members.find(({ name }) => name === primary?.name);
    if (member === undefined) throw new Error('There is no primary');
    const session = await adminSession(access, member);
    try {
      return await readPasswordExpiries(session);
    } finally {
      session.end();
    }
  };
