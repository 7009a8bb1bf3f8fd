import { join } from 'node:path';
import { ConfigError } from '../../common/config/environment.ts';
import type { Settings } from '../../common/config/settings.ts';
import { readTextFile } from '../../common/config/text-file.ts';
import { Problem } from '../../common/errors/problem.ts';
import {
  httpsDateWarning,
  type PemFiles,
  readCertificate,
  readCertificateOfAnyDate,
} from '../../common/servers/certificate.ts';
import { CertificateStore, type Following } from '../../common/servers/nginx/certificate-store.ts';
import { pathFrom } from '../../common/terminal/command.ts';
import { parseTokenFile } from '../../service/access/token-file.ts';
import { pemFilesOf } from './gateway/tls.ts';
import { hold, takenText } from './stack/free-ports.ts';

/* HTTPS and access control on one machine. */

/** The directory of the certificate that all nginx processes serve. */
export const certificateDirectory = (dataDir: string): string => join(dataDir, 'https');

/** The paths of the certificate and its key, or undefined if HTTPS is off. */
export const httpsCertificate = ({ edge }: Settings): PemFiles | undefined => pemFilesOf(edge.tls);

/**
 * The environment variables for an API process's authentication and CORS. Empty values are set too,
 * so that none is inherited from the user's shell.
 */
export const accessVariables = ({ api }: Settings): Record<string, string> => ({
  API_AUTH: api.auth,
  API_TOKENS_FILE: api.tokensFile === '' ? '' : pathFrom(api.tokensFile),
  API_CORS_ORIGINS: api.corsOrigins,
});

function tokenProblems(file: string): readonly string[] {
  try {
    const { clients, problems } = parseTokenFile(readTextFile(file));
    return clients.size + problems.length === 0 ? ['it has no tokens: add NAME: TOKEN'] : problems;
  } catch (error) {
    return [`reading it failed (${(error as Error).message}): check the path and its permissions`];
  }
}

/**
 * Checks that the HTTPS port is free. nginx binds with SO_REUSEPORT, so nginx itself would not
 * notice that another stack uses the port.
 */
async function checkPort(port: number): Promise<void> {
  const server = await hold(port, 'edge.tls.port');
  if (server === undefined)
    throw new Problem(takenText([{ port, name: 'HTTPS' }], '--set edge.tls.port=NUMBER'), {
      code: 'PORT_IN_USE',
    });
  await server[Symbol.asyncDispose]();
}

/**
 * Validates the token file, the certificate and the HTTPS port, and stores the certificate for
 * nginx.
 * @param running during a reload, the settings that are currently in effect
 * @returns a warning if the stack starts with a certificate outside its validity period
 * @throws ConfigError or Problem, with the cause
 */
export async function prepareEdge(
  dataDir: string,
  settings: Settings,
  running?: Settings,
): Promise<string | undefined> {
  const { api, edge } = settings;
  if (api.auth !== 'none') {
    const file = pathFrom(api.tokensFile);
    const problems = tokenProblems(file).map((problem) => `api.tokensFile (${file}): ${problem}`);
    if (problems.length > 0) throw new ConfigError(problems);
  }
  const files = httpsCertificate(settings);
  if (files === undefined) return undefined;
  // A reload must not replace a valid certificate with an expired one.
  const certificate = (running === undefined ? readCertificateOfAnyDate : readCertificate)(files);
  const isOurs = running?.edge.tls.port === edge.tls.port && running.edge.tls.certificate !== '';
  if (!isOurs) await checkPort(edge.tls.port);
  new CertificateStore(certificateDirectory(dataDir)).install(certificate);
  return certificate.dateProblem && httpsDateWarning(certificate.dateProblem);
}

/**
 * Watches the certificate files and installs each valid renewal, until the signal aborts.
 * @param settings returns the current settings, which a reload may change
 */
export const followCertificate = (
  dataDir: string,
  settings: () => Settings,
  following: Omit<Following, 'files'>,
): Promise<void> =>
  new CertificateStore(certificateDirectory(dataDir)).follow({
    ...following,
    files: () => httpsCertificate(settings()),
  });
