import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { chooseSource, type Suite } from './apt-suite.ts';
import { Apt, hasApt } from './apt.ts';

const NEEDS_APT = { skip: !hasApt() && 'needs apt' };

/** Creates an apt repository in a directory, which lists these MySQL versions. */
function suiteWith(title: string, ...versions: readonly string[]): Suite {
  const directory = temporaryDirectory('holdfast-suite-');
  const stanzas = versions.flatMap((version) =>
    ['server', 'client'].map(
      (part) =>
        `Package: mysql-${part}-core-${version}\nVersion: ${version}-1\nArchitecture: all\n` +
        'Filename: ./none.deb\nSize: 1\nDescription: MySQL\n',
    ),
  );
  writeFileSync(join(directory, 'Packages'), stanzas.join('\n'));
  const source = {
    uris: [`file:${directory}`],
    suites: ['./'],
    components: [],
    options: { Trusted: 'yes' },
  };
  const apt = new Apt(join(directory, 'apt'), [source], undefined);
  return { title, read: () => apt.update('amd64').then(() => apt) };
}

test(
  'chooses the newest supported MySQL series over a newer unsupported one',
  NEEDS_APT,
  async () => {
    const choice = await chooseSource(
      'mysql',
      [suiteWith('unstable', '8.4.6', '9.7.1', '10.1.0')],
      {},
    );
    assert.ok('apt' in choice);
    assert.deepEqual(choice.roots, ['mysql-server-core-9.7.1', 'mysql-client-core-9.7.1']);
  },
);

test(
  'falls back to the next apt suite if the first has no supported MySQL release series',
  NEEDS_APT,
  async () => {
    const suites = [suiteWith('devel', '9.6.0'), suiteWith('stable', '8.4.6')];
    const choice = await chooseSource('mysql', suites, {});
    assert.partialDeepStrictEqual(choice, { suite: 'stable', version: '8.4.6' });
  },
);

test(
  'refuses to download an unsupported MySQL release series, unless HOLDFAST_MYSQL_SERIES requests it',
  NEEDS_APT,
  async () => {
    const suites = [suiteWith('devel', '10.1.0'), suiteWith('stable', '8.0.40')];
    await assert.rejects(chooseSource('mysql', suites, {}), {
      code: 'DOWNLOAD_FAILED',
      message:
        'MySQL 8.4 or 9.7 could not be downloaded: devel offers version 10.1.0; stable offers ' +
        'version 8.0.40. Check the apt sources and the network, or install it manually and add it ' +
        'to PATH. To download MySQL 10.1 instead, set HOLDFAST_MYSQL_SERIES=10.1. holdfast is tested ' +
        'only with 8.4 and 9.7, and MySQL cannot downgrade its data to an older series.',
    });
    assert.equal((await chooseSource('mysql', suites, { mysqlSeries: '10.1' })).version, '10.1.0');
    await assert.rejects(
      chooseSource('mysql', suites, { mysqlSeries: '8.0' }),
      /HOLDFAST_MYSQL_SERIES must be/,
    );
  },
);

const pin = { version: '8.4.2', packages: [] };

test('uses the pinned build only if apt offers no acceptable version', NEEDS_APT, async () => {
  const chosen = async (offer: string, dataVersion?: string): Promise<string> =>
    (await chooseSource('mysql', [suiteWith('unstable', offer)], { pin, dataVersion })).version;
  assert.equal(await chosen('9.7.1'), '9.7.1');
  assert.equal(await chosen('10.1.0'), '8.4.2');
  assert.equal(await chosen('9.7.1', '8.4.2'), '8.4.2');
  await assert.rejects(chosen('9.7.1', '9.7.4'), /needs MySQL 9\.7\.4 .* offers version 9\.7\.1/);
});

test('never chooses a pinned MySQL that is older than the existing data', async () => {
  assert.equal(await chooseSource('mysql', [], { pin, dataVersion: '8.4.0' }), pin);
  await assert.rejects(chooseSource('mysql', [], { pin, dataVersion: '8.4.10' }), {
    code: 'DOWNLOAD_FAILED',
    message:
      'The existing data needs MySQL 8.4.10 or a later 8.4 release, which could not be ' +
      'downloaded: the pinned build from conda-forge is version 8.4.2. Install it and add it to ' +
      'PATH, or choose another directory with --data.',
  });
  await assert.rejects(
    chooseSource('mysql', [], { pin, dataVersion: '9.7.4', mysqlSeries: '8.4' }),
    /needs MySQL 9\.7\.4/,
  );
});
