import assert from 'node:assert/strict';
import {
  cpSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { upgradePlace } from '../../../common/upgrades/backup-lineage.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { isAt, placeOf, travelsWith } from './place.ts';

type Files = Readonly<Record<string, string>>;

function tree(files: Files): string {
  const root = temporaryDirectory('holdfast-place-');
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}

const adapter = (name: string, address: string, type = '0'): Files => ({
  [`sys/class/net/${name}/address`]: `${address}\n`,
  [`sys/class/net/${name}/addr_assign_type`]: `${type}\n`,
  ...(name !== 'docker0' && { [`sys/class/net/${name}/device`]: '' }),
});

function pod(namespace: string, name: string, uid: string, ca: string): Files {
  const claims = {
    'kubernetes.io': { namespace, serviceaccount: { name, uid } },
    jti: Math.random(),
  };
  return {
    'etc/holdfast-identity/token': `a.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c`,
    'etc/holdfast-identity/ca.crt': ca,
  };
}

const OTHERS = {
  ...adapter('docker0', '02:42:00:00:00:09'),
  ...adapter('wlan0', '06:00:00:00:00:07', '3'),
};
const MACHINE = { 'etc/machine-id': 'one', ...adapter('eth0', '52:54:00:00:00:01'), ...OTHERS };
const POD = pod('shop', 'default', 'u1', 'ca1');

const CASES: readonly (readonly [string, Files, Files, boolean])[] = [
  ['a reboot', MACHINE, MACHINE, true],
  [
    'an added network adapter',
    MACHINE,
    { ...MACHINE, ...adapter('eth1', '52:54:00:00:00:02') },
    true,
  ],
  ['a cloned VM', MACHINE, { ...MACHINE, ...adapter('eth0', '52:54:00:00:00:02') }, false],
  [
    'a disk in another installation of the system',
    MACHINE,
    { ...MACHINE, 'etc/machine-id': 'two' },
    false,
  ],
  ['a recreated pod', POD, pod('shop', 'default', 'u1', 'ca1'), true],
  ["a rotation of the cluster's CA", POD, pod('shop', 'default', 'u1', 'ca2'), true],
  ['a change of backup.serviceAccount', POD, pod('shop', 'cloud', 'u2', 'ca1'), true],
  ['another namespace', POD, pod('staging', 'cloud', 'u2', 'ca1'), false],
  ['a restore of the namespace', POD, pod('shop', 'default', 'u2', 'ca1'), false],
  ['another Kubernetes cluster', POD, pod('shop', 'cloud', 'u2', 'ca2'), false],
  ["a pod's volume on a machine", POD, MACHINE, false],
];

for (const [what, before, after, isSame] of CASES)
  test(`${what} ${isSame ? 'keeps' : 'changes'} the place`, () => {
    const directory = tree({ file: '' });
    assert.equal(isAt(placeOf(directory, tree(before)), directory, tree(after)), isSame);
  });

test('a directory keeps its place behind a link, but not when it is moved or replaced', () => {
  const root = tree({ 'data/file': '' });
  const [data, link, moved] = [join(root, 'data'), join(root, 'link'), join(root, 'moved')];
  const place = placeOf(data);
  const text = `another-boot,1,${statSync(data).ino}`;
  const isAtOld = (path: string): boolean => isAt(upgradePlace(text, path, placeOf), path);
  symlinkSync('data', link);
  rmSync(join(data, 'file'));
  assert.deepEqual([isAt(place, link), isAtOld(link)], [true, true]);
  renameSync(data, moved);
  cpSync(moved, data, { recursive: true, preserveTimestamps: true });
  assert.deepEqual([isAt(place, moved), isAt(place, data), isAtOld(data)], [false, false, false]);
});

test('a repository travels only with the data directory or the volume that contains it', () => {
  const paths = [
    'data/secrets.json',
    'data/shard-1/backup/a',
    'data/backup/own/a',
    'data/own/a',
    'data-2/a',
  ];
  const root = tree(Object.fromEntries(paths.map((path) => [path, ''])));
  symlinkSync('../data-2', join(root, 'data/link'));
  const travels = (location: string, directory = 'data/backup'): boolean =>
    travelsWith(join(root, location), join(root, directory));
  assert.deepEqual(
    [travels('data/own'), travels('data/backup/own'), travels('data/own', 'data/shard-1/backup')],
    [true, true, true],
  );
  assert.deepEqual([travels('data-2'), travels('data/link')], [false, false]);
});
