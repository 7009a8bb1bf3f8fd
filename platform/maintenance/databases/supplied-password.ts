import { isUtf8 } from 'node:buffer';
import { Problem } from '../../../common/errors/problem.ts';
import type { Secret } from './secret.ts';

/** A login without TLS encrypts the password with a 2048-bit RSA key, which fits 213 bytes. */
const MAX_BYTES = 200;

/**
 * Reads the password from the Secret that a declaration names in `passwordSecret`. Trailing line
 * breaks and a byte order mark are not part of it, because `echo` and editors add them.
 * @throws Problem if there is no usable password. The message never quotes the value.
 */
export function passwordIn(secret: Secret | undefined, name: string, namespace: string): string {
  const unusable = (reason: string): Problem =>
    new Problem(`Cannot read the password from the Secret ${name}: ${reason}.`, {
      code: 'PASSWORD_NOT_STORED',
    });
  if (secret === undefined)
    throw unusable(
      `it does not exist. Run kubectl -n ${namespace} create secret generic ${name} --from-file=password=FILE`,
    );
  const encoded = secret.data?.['password'];
  if (encoded === undefined) throw unusable('it has no key "password". Add that key');
  const bytes = Buffer.from(encoded, 'base64');
  const password = bytes.toString().replaceAll(/^\uFEFF|[\r\n]+$/g, '');
  if (password === '') throw unusable('its key "password" is empty. Set a password');
  if (!isUtf8(bytes) || /\p{Cc}/u.test(password) || Buffer.byteLength(password) > MAX_BYTES)
    throw unusable(
      `its key "password" is not valid. Set one line of UTF-8 text, of at most ${MAX_BYTES} bytes`,
    );
  return password;
}
