import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCli } from '../../drills/harness/cli.ts';
import { authority } from '../../testing/harness/certificate.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { readCaFile, readPasswordFile } from './files.ts';
import { parseSource } from './source.ts';

const directory = temporaryDirectory('holdfast-migrate-');

function fileWith(content: string | Buffer): string {
  writeFileSync(join(directory, 'file'), content);
  return join(directory, 'file');
}

test("`holdfast migrate` parses the common formats of the source server's address", () => {
  for (const [text, ...expected] of [
    ['mysql://ann@db.example.com:3307/shop', 'ann', 'db.example.com', 3307, ['shop']],
    [' "MySQL://ann@DB_1/shop,Blog/"\r', 'ann', 'db_1', 3306, ['shop', 'Blog']],
    ['jdbc:mysql://a%40b@db/caf%C3%A9%2C1', 'a@b', 'db', 3306, ['café,1']],
    ['mysql+pymysql://ann@db/', 'ann', 'db', 3306, []],
    ['ann@server@192.0.2.1:3307', 'ann@server', '192.0.2.1', 3307, []],
    ['ann@[2001:db8::1]:3307/shop', 'ann', '2001:db8::1', 3307, ['shop']],
    ['ann@2001:db8::1', 'ann', '2001:db8::1', 3306, []],
  ] as const)
    assert.deepEqual(Object.values(parseSource(text)), expected);
});

test('`holdfast migrate` rejects an invalid source address without repeating the address in the error', () => {
  for (const [text, reason] of [
    ['mysql://ann:secret@db/shop', /password cannot be/],
    ['ann:secret/#?@x@db', /password cannot be/],
    ['jdbc:mysql://db/shop?user=ann&password=secret', /password cannot be/],
    ['Server=db;Uid=ann;Pwd=secret', /password cannot be/],
    ['ann:secret', /a user and a host/],
    ['ann@db:secret', /one host and port/],
    ['ann@::1:3306', /in brackets/],
    ['ann@db:65536', /1 to 65535/],
    ['ann@db/100%', /%25/],
    ['ann@db/shop?ssl-mode=REQUIRED', /--ca-file/],
    ['postgres://ann@db', /scheme/],
  ] as const) {
    const isClear = ({ message }: Error) => reason.test(message) && !message.includes('secret');
    assert.throws(() => parseSource(text), isClear, text);
  }
});

test('`holdfast migrate` never prints a password that was passed as an argument', async () => {
  for (const args of [
    ['mysql://ann:secret@localhost/shop'],
    ['strat', 'mysql://ann:secret@localhost/shop'],
    ['cutover', 'mysql://ann:secret@localhost/shop'],
    ['cutover', '--replicas', 'ann:secret@localhost'],
    ['check', '--source=mysql://ann:secret@localhost/shop'],
    ['check', 'ann@localhost/shop', '-psecret'],
    ['start', 'ann@localhost/shop', '--password=secret'],
  ]) {
    const { code, stdout, stderr } = await runCli(['--data', directory, 'migrate', ...args]);
    assert.equal(code, 2, stderr);
    assert.doesNotMatch(stdout + stderr, /secret/);
  }
});

test('`holdfast migrate` without a subcommand lists the subcommands', async () => {
  assert.match((await runCli(['--data', directory, 'migrate'])).stderr, /^Usage:.*cutover/s);
});

test('reads a password file with any byte order mark or line ending', () => {
  const marked = '\uFEFFpä ss#\r\n';
  assert.throws(() => readPasswordFile(fileWith(Buffer.from('pä', 'latin1'))), /Save it as UTF-8/);
  for (const content of ['pä ss#', '\npä ss#\n \n', marked, Buffer.from(marked, 'utf16le')])
    assert.equal(readPasswordFile(fileWith(content)), 'pä ss#');
  for (const content of ['', '[client]\npassword=secret\n'])
    assert.throws(() => readPasswordFile(fileWith(content)), /must have one line/);
  assert.throws(() => readPasswordFile(join(directory, 'secret')), {
    message: 'Cannot read the file of --password-file: no such file or directory.',
  });
});

test('reads the certificates in a CA file, and ignores its comments and private keys', () => {
  const { certificate, key } = authority;
  const bundle = `\uFEFF# Root\n${certificate}${key}${certificate}`.replaceAll('\n', '\r\n  ');
  assert.equal(readCaFile(fileWith(bundle)), certificate + certificate);
  assert.throws(() => readCaFile(fileWith(key)), /no certificate/);
  assert.throws(() => readCaFile(fileWith(certificate.slice(0, 200))), /damaged/);
});
