import assert from 'node:assert/strict';
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { makeAuthority, makeCertificate } from '../security/certificate.ts';
import { readCertificate } from './certificate.ts';

const directory = temporaryDirectory('holdfast-certificate-');

const authority = await makeAuthority();
const issue = async (days: number) =>
  await makeCertificate(authority, { names: ['localhost'], days });
const { certificate, key } = await issue(30);
const files = { certificate: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };

function read(certificateText: string | Buffer, keyText: string | Buffer) {
  writeFileSync(files.certificate, certificateText);
  writeFileSync(files.key, keyText);
  return readCertificate(files);
}

test('reads PEM files with a BOM, CRLF, indentation, UTF-16, a reversed chain or an embedded key', () => {
  const expected = certificate + authority.certificate + key;
  const saved = `\uFEFFsubject=x\n${key}${authority.certificate}${certificate}`.replaceAll(
    '\n',
    ' \r\n  ',
  );
  assert.equal(read(saved, saved).pem, expected);
  assert.equal(read(Buffer.from(saved, 'utf16le'), key).pem, expected);
});

test('explains why an invalid certificate or key is rejected', async (t) => {
  const expired = await issue(-0.5);
  const encrypted = createPrivateKey(key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'test',
  });
  assert.throws(() => read(expired.certificate, expired.key), /cert\.pem expired at/);
  assert.throws(() => read(certificate, expired.key), /key\.pem does not match/);
  assert.throws(() => read(certificate, encrypted), /key\.pem is encrypted/);
  assert.throws(() => read(certificate, certificate), /no valid PEM private key/);
  assert.throws(() => read(new X509Certificate(certificate).raw, key), /Convert DER/);
  assert.throws(() => read('subject=x', key), /no PEM certificate/);
  assert.throws(() => read(certificate + authority.certificate.slice(0, 99), key), /truncated/);
  assert.throws(() => readCertificate({ ...files, certificate: directory }), /reading .* failed/);
  t.mock.timers.enable({ apis: ['Date'], now: 0 });
  assert.throws(() => read(certificate, key), /is not valid before/);
});
