import type { V1Container } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { containerBasics, variable } from '../pods.ts';

/*
 * Backups and readers need Node.js and mysqld in one container. Instead of building such an image,
 * init containers copy Node.js and holdfast's code to the volume `tools`. A container with the MySQL
 * image then runs the programs from that volume.
 */

/** The UID of the mysql user in the MySQL image. The Dockerfile has a compile cache for it. */
export const MYSQL_USER = 999;
/** Where the tools volume is mounted. The path matches that of the code in the holdfast image. */
export const TOOLS = '/holdfast';
/**
 * Resources of the init containers that copy the programs. They need this much memory because dirty
 * pages of copied files count against the limit, and the Node binary alone is 120 MB.
 */
const FOR_COPYING = { cpu: '10m', memory: '512Mi' };
/** Node.js, and the one library that it needs and MySQL's image may lack. */
const NODE_FILES = '/usr/local/bin/node /usr/lib/*-linux-gnu/libatomic.so.1';

/** An init container that copies files of an image to the tools volume. */
export const copying = (
  settings: Settings,
  image: 'holdfast' | 'restic',
  files: string,
): V1Container => ({
  ...containerBasics(settings, image, FOR_COPYING),
  name: image === 'holdfast' ? 'copy-node' : 'copy-restic',
  command: ['sh', '-c', `cp -RL ${files} /tools`],
  volumeMounts: [{ name: 'tools', mountPath: '/tools' }],
});

/** Relative paths start at the image's working directory, which contains our code. */
export const copyingNode = (settings: Settings): V1Container =>
  copying(settings, 'holdfast', `${NODE_FILES} package.json run.ts node_modules common data`);

/** A container of MySQL's image that runs one of our programs. It needs the volumes `tools` and `tmp`. */
export const inMysqlImage = (
  settings: Settings,
  resources: Settings['backup']['resources'],
  { env = [], volumeMounts = [], ...rest }: V1Container,
): V1Container => ({
  ...containerBasics(settings, 'mysql', resources),
  ...rest,
  workingDir: TOOLS,
  env: [
    // PATH includes MySQL Shell's directory, because that is where the MySQL image has mysqlbinlog.
    variable('PATH', `${TOOLS}:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec/mysqlsh`),
    variable('LD_LIBRARY_PATH', TOOLS),
    ...env,
  ],
  volumeMounts: [
    { name: 'tools', mountPath: TOOLS },
    { name: 'tmp', mountPath: '/tmp' },
    ...volumeMounts,
  ],
});
