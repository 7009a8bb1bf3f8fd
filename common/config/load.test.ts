import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { printable } from './describe.ts';
import type { Platform } from './kinds.ts';
import { loadSettings, type Sources } from './load.ts';

const root = temporaryDirectory('holdfast-load-');

function load(platform: Platform, files: Record<string, string | Buffer>, sources: Sources = {}) {
  const directory = mkdtempSync(join(root, 'case-'));
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(directory, name), content);
  process.env['INIT_CWD'] = directory;
  return loadSettings(platform, { directory, env: {}, ...sources });
}

const BOTH = 'platforms: [local, kubernetes]\n';
const PRODUCTION = 'backup:\n  repository: s3:https://s.example/production\n';

test('--set overrides the environment, which overrides .env, which overrides the YAML file', () => {
  const { effective } = load(
    'local',
    {
      'holdfast.yaml': `${BOTH}logLevel: warn\nedge: {cacheSeconds: 2}\nlocal: {port: 2}\nweb: {cacheMemoryMB: 2}`,
      '.env': 'EDGE_CACHE_SECONDS=3\nPORT=3\nCACHE_MEMORY_MB=3',
    },
    { env: { HOLDFAST_LOCAL_PORT: '4', CACHE_MEMORY_MB: '4' }, set: ['web.cacheMemoryMB=5'] },
  );
  assert.deepEqual(
    ['mysql.bufferPoolMiB', 'logLevel', 'edge.cacheSeconds', 'local.port', 'web.cacheMemoryMB'].map(
      (path) => effective.get(path),
    ),
    [
      { value: 96, source: 'default' },
      { value: 'warn', source: 'holdfast.yaml' },
      { value: 3, source: 'EDGE_CACHE_SECONDS in .env' },
      { value: 4, source: 'HOLDFAST_LOCAL_PORT in the environment' },
      { value: 5, source: '--set' },
    ],
  );
});

test('holdfast.yaml applies to the local stack only if its `platforms` key lists local', () => {
  const { settings, warnings } = load('local', { 'holdfast.yaml': PRODUCTION });
  assert.equal(settings.backup.repository, '');
  assert.match(warnings.join(), /holdfast.yaml does not apply to the local platform/);
  assert.equal(load('local', { 'holdfast.yaml': 'not: [valid' }).file, undefined);
  for (const [platform, text] of [
    ['kubernetes', PRODUCTION],
    ['local', BOTH + PRODUCTION],
  ] as const)
    assert.equal(
      load(platform, { 'holdfast.yaml': text }).settings.backup.repository,
      's3:https://s.example/production',
    );
});

test('an empty BACKUP_REPOSITORY variable overrides the repository in .env or holdfast.yaml', () => {
  const files = {
    'holdfast.yaml': BOTH + PRODUCTION,
    '.env': 'HOLDFAST_BACKUP_REPOSITORY=/a\nBACKUP_REPOSITORY=/b',
  };
  assert.equal(
    load('local', files, { env: { BACKUP_REPOSITORY: '' } }).settings.backup.repository,
    '',
  );
});

test('the settings for Kubernetes ignore environment variables that lack the HOLDFAST_ prefix', () => {
  const env = {
    HOLDFAST_WEB_REPLICAS: '5',
    HOLDFAST_MYSQL_CONFIG_MAX_CONNECTIONS: '900',
    CACHE: 'double',
  };
  const { backup, redis, web, mysql } = load(
    'kubernetes',
    { '.env': 'BACKUP_REPOSITORY=/mnt/b' },
    { env },
  ).settings;
  assert.deepEqual(
    [backup.repository, redis.layer, web.replicas, mysql.config],
    ['', 'sentinel', 5, { max_connections: '900' }],
  );
});

const SAVED_AS: Record<string, (text: string) => string | Buffer> = {
  'a byte order mark': (text) => `\ufeff${text}`,
  CRLF: (text) => text.replaceAll('\n', '\r\n'),
  CR: (text) => text.replaceAll('\n', '\r'),
  'UTF-16LE': (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'trailing spaces': (text) => text.replaceAll('\n', '  \n'),
};

test('refuses a file whose encoding it would have to guess, and names the file and the remedy', () => {
  for (const encoding of ['latin1', 'utf16le'])
    for (const name of ['.env', 'holdfast.yaml'])
      assert.throws(
        () => load('local', { [name]: Buffer.from('# café\n', encoding) }),
        ({ message }) => message.includes(name) && message.includes('Save it as UTF-8'),
      );
});

for (const [name, save] of Object.entries(SAVED_AS)) {
  test(`reads .env and YAML files saved with ${name}`, () => {
    const { settings, warnings } = load('local', {
      '.env': save('BACKUP_REPOSITORY=/mnt/café\nPORT=9000\n'),
      'holdfast.yml': save(
        `${BOTH}mysql:\n  config:\n    long_query_time: 1.10\n    max_seeks_for_key: 18446744073709551615\nweb:\n`,
      ),
    });
    assert.deepEqual(
      [settings.backup.repository, settings.local.port, warnings],
      ['/mnt/café', 9000, []],
    );
    assert.deepEqual(settings.mysql.config, {
      long_query_time: '1.10',
      max_seeks_for_key: '18446744073709551615',
    });
  });
}

test('loading settings warns about .env lines that are misspelled, malformed, duplicated or unknown', () => {
  const { settings, warnings } = load(
    'local',
    {
      '.env': [
        'BACKUP_REPOSITROY=/mnt/elsewhere',
        'EDGE_CACHE_SECONDS: 5',
        'export PORT = "9000" # mine',
        'MYSQL_CA="a',
        'b"',
        'BACKUP_PASSWORD=ab#cd',
        'DATABASE_URL=x',
        'AWS_ACCESS_KEY_ID=x',
        'PORT=9001',
      ].join('\n'),
      'holdfast.yaml.txt': '',
    },
    { set: ['operator.replicas=3'] },
  );
  assert.equal(settings.local.port, 9001);
  assert.deepEqual(warnings, [
    'holdfast.yaml.txt is ignored: rename it to holdfast.yaml.',
    '.env, line 2: ignored: expected NAME=VALUE.',
    '.env, line 6: the value of BACKUP_PASSWORD ends at "#"; quote it to keep the rest.',
    '.env, line 9: PORT is set again; this value is used.',
    'BACKUP_REPOSITROY in .env is not a setting and is ignored; did you mean BACKUP_REPOSITORY?',
    'These names in .env are not settings of holdfast: DATABASE_URL.',
    '--set operator.replicas has no effect on the local platform.',
  ]);
});

test('the error for an invalid or oversized holdfast.yaml explains what is wrong with the file', () => {
  const refused = (text: string, message: RegExp) =>
    assert.throws(() => load('kubernetes', { 'holdfast.yaml': text }), message);
  refused('web:\n\treplicas: 4', /Tabs are not allowed as indentation at line 2/);
  refused('namespace: a\nnamespace: b', /must be unique at line 2/);
  refused('#'.repeat(1_048_577), /larger than 1 MiB/);
  refused('backup:\n  password: hunter2', /keep secrets out of this file/);
});

test('redacts passwords in the printed settings, including those inside URLs', () => {
  const env = {
    BACKUP_PASSWORD: 'hunter2',
    BACKUP_REPOSITORY: 'rest:https://ann:hunter2@s.example/b',
  };
  const shown = printable(load('local', {}, { env }));
  assert.deepEqual(
    [shown.get('backup.password')?.value, shown.get('backup.repository')?.value],
    ['(hidden)', 'rest:https://ann:(hidden)@s.example/b'],
  );
});

test('loading settings warns about a duplicate MySQL option, unclosed or typographic quotes, and a MySQL option outside mysql.config', () => {
  const { warnings } = load('kubernetes', {
    'holdfast.yaml':
      'mysql:\n  config:\n    max-connections: 3\n    max_connections: 4\n    init_connect: “DO 1”',
    '.env': 'HOLDFAST_MYSQL_MAX_CONNECTIONS=5\nBACKUP_REPOSITORY="/mnt/b',
  });
  assert.deepEqual(warnings, [
    '.env, line 2: the value of BACKUP_REPOSITORY has no closing quote.',
    'HOLDFAST_MYSQL_MAX_CONNECTIONS in .env is not a setting and is ignored; did you mean HOLDFAST_MYSQL_CONFIG_MAX_CONNECTIONS?',
    'mysql.config.max_connections is set twice in holdfast.yaml; the last value is used.',
    'mysql.config.init_connect (holdfast.yaml) contains typographic quotes; use straight quotes.',
  ]);
  assert.throws(
    () => load('kubernetes', {}, { set: ['mysql.max_connections=5'] }),
    /set mysql.config.max_connections/,
  );
});
