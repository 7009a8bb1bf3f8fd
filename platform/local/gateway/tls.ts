import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Settings } from '../../../common/config/settings.ts';
import { diskProblem } from '../../../common/errors/problem.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { makeAuthority, makeCertificate } from '../../../common/security/certificate.ts';
import {
  dateWarning,
  readCertificate,
  readCertificateOfAnyDate,
  type PemFiles,
} from '../../../common/servers/certificate.ts';
import { pathFrom } from '../../../common/terminal/command.ts';

const DIRECTORY = 'gateway-tls';
const VALID_DAYS = 3650;

/** The absolute paths of a `tls` setting, if it is set. Without a key, the certificate's file has it. */
export const pemFilesOf = ({ certificate, key }: PemFiles): PemFiles | undefined =>
  certificate === ''
    ? undefined
    : { certificate: pathFrom(certificate), key: pathFrom(key || certificate) };

/** The paths of the generated CA certificate, and of the gateway's certificate with its key. */
export const generatedFiles = (dataDir: string): Readonly<Record<'ca' | 'server', string>> => ({
  ca: join(dataDir, DIRECTORY, 'ca.pem'),
  server: join(dataDir, DIRECTORY, 'server.pem'),
});

export const ownCertificate = ({ gateway }: Settings): PemFiles | undefined =>
  pemFilesOf(gateway.tls);

/** The certificate and key files that the gateways use: the user's, or else the generated ones. */
export function gatewayCertificate(dataDir: string, settings: Settings): PemFiles {
  const generated = generatedFiles(dataDir).server;
  return ownCertificate(settings) ?? { certificate: generated, key: generated };
}

/**
 * The CA file that verifies the generated certificate. Undefined if the user supplies a
 * certificate.
 */
export const gatewayCaFile = (dataDir: string, { gateway }: Settings): string | undefined =>
  gateway.tls.certificate === '' ? generatedFiles(dataDir).ca : undefined;

function isUsable(files: PemFiles): boolean {
  try {
    readCertificate(files);
    return true;
  } catch {
    return false;
  }
}

/** @throws Problem if the user supplies a certificate that is not usable, or has expired */
export function checkOwnCertificate(settings: Settings): void {
  const files = ownCertificate(settings);
  if (settings.gateway.replicas > 0 && files !== undefined) readCertificate(files);
}

/**
 * Validates the user's certificate, if one is configured. Otherwise generates a CA and a
 * certificate, unless a usable certificate exists. The CA's key is discarded, so a client that
 * trusts the CA trusts only this certificate.
 * @returns a warning if the user's certificate is outside its validity period
 * @throws Problem
 */
export async function prepareGatewayTls(
  dataDir: string,
  settings: Settings,
): Promise<string | undefined> {
  if (settings.gateway.replicas === 0) return undefined;
  const files = gatewayCertificate(dataDir, settings);
  const caFile = gatewayCaFile(dataDir, settings);
  if (caFile === undefined) {
    const { dateProblem } = readCertificateOfAnyDate(files);
    return dateProblem && dateWarning(dateProblem);
  }
  if (!existsSync(caFile) || !isUsable(files)) await generate(dataDir, caFile, files.certificate);
  return undefined;
}

async function generate(dataDir: string, caFile: string, serverFile: string): Promise<void> {
  const ca = await makeAuthority();
  const names = ['localhost', LOOPBACK];
  const { certificate, key } = await makeCertificate(ca, { names, days: VALID_DAYS });
  try {
    mkdirSync(join(dataDir, DIRECTORY), { recursive: true, mode: 0o700 });
    // Delete the old certificate before writing the new CA. An interruption then never leaves a
    // usable certificate next to a CA that did not sign it.
    rmSync(serverFile, { force: true });
    writeFileSync(caFile, ca.certificate, { flush: true });
    writeFileSync(serverFile, certificate + key, { mode: 0o600, flush: true });
  } catch (error) {
    throw diskProblem(error, "Saving the gateway's certificate", serverFile);
  }
}
