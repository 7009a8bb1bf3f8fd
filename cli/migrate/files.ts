import { X509Certificate } from 'node:crypto';
import { getSystemErrorMessage } from 'node:util';
import { readTextFile } from '../../common/config/text-file.ts';
import { UsageError } from '../../common/terminal/command.ts';

/**
 * Reads an option's file. The error omits the path, in case the user passed the password instead.
 */
function read(option: string, path: string): string {
  try {
    return readTextFile(path);
  } catch (error) {
    const { errno, message } = error as NodeJS.ErrnoException;
    const reason = errno === undefined ? message : getSystemErrorMessage(errno);
    throw new UsageError(`Cannot read the file of ${option}: ${reason}.`);
  }
}

export function readPasswordFile(path: string, option = '--password-file'): string {
  const lines = read(option, path).split('\n');
  const [password, ...others] = lines.filter((line) => line.trim() !== '');
  if (password === undefined || others.length > 0)
    throw new UsageError(`The file of ${option} must have one line, with only the password.`);
  if (/^\s|\s$|^(["']).*\1$/.test(password))
    process.stderr.write(
      'Warning: the spaces or quotes around the password count as part of it.\n',
    );
  return password;
}

/** @returns only the certificates, so that a private key in the same file is not stored */
export function readCaFile(path: string): string {
  const blocks = read('--ca-file', path).matchAll(/-----BEGIN CERTIFICATE-----([^-]*)/g);
  let pem = '';
  try {
    for (const [, base64 = ''] of blocks)
      pem += new X509Certificate(Buffer.from(base64, 'base64')).toString();
  } catch (cause) {
    throw new UsageError(`${path} has a damaged certificate. Download it again.`, { cause });
  }
  if (pem !== '') return pem;
  throw new UsageError(
    `${path} has no certificate in PEM format. Convert a DER file with openssl x509 -inform der.`,
  );
}
