import { readFileSync } from 'node:fs';
import { LABELS, podNames, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { DiskFaults } from '../../drills/harness/disk-faults.ts';
import { findScript, SERVERS, signalServer } from '../../platform/kubernetes/status/processes.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { Installation, MYSQL_ONLY } from '../kubernetes/fixtures/installation.ts';
import { slowTest } from '../tiers.ts';
import { CASES, fill, type TestBed } from './cases.ts';

const installation = new Installation('holdfast-slow-members', MYSQL_ONLY);
/** Both files are on the member's volume, so that they outlive its pod. */
const LIBRARY = '/var/lib/mysql/disk-faults.so';
const RULES = '/var/lib/mysql/disk-faults';
const CLIENT = `MYSQL_PWD=$(cat /etc/holdfast-passwords/root) exec mysql -uroot -S /run/mysqld/mysqld.sock -N`;

const inPod = (pod: string, script: string, input?: string): Promise<string> =>
  installation.exec({ pod, container: 'mysql' }, script, {
    timeoutMs: 300_000,
    ...(input !== undefined && { input }),
  });

/** Overwrites a file in place, because mysqld may have mapped it. */
const upload = (pod: string, from: string, to: string): Promise<string> =>
  inPod(pod, `base64 -d | dd of=${to} conv=notrunc`, readFileSync(from, 'base64'));

async function preload(faults: DiskFaults): Promise<void> {
  for (const pod of podNames('mysql')) {
    await upload(pod, faults.library, LIBRARY);
    await upload(pod, faults.file, RULES);
  }
  const variables = [`LD_PRELOAD=${LIBRARY}`, `DISK_FAULTS_FILE=${RULES}`];
  await installation.run(['set', 'env', 'statefulset/mysql', '-c', 'mysql', ...variables]);
  await installation.rolledOut('statefulset/mysql');
  // The dynamic linker only warns if preloading fails.
  for (const pod of podNames('mysql')) {
    const pid = (await inPod(pod, findScript(SERVERS.mysql.process))).trim();
    await inPod(pod, `grep '${RULES}$' /proc/${pid}/maps`);
  }
}

const bedOf = (faults: DiskFaults): TestBed => ({
  slowMs: 180_000,
  status: () => kubernetesStack(installation.namespace).status(),
  async sql(member, ...statements) {
    const output = await inPod(member, CLIENT, `SET ROLE ALL; ${statements.join(';\n')};\n`);
    return output.trim().replaceAll('\t', ' ');
  },
  async slowDown(rule) {
    // In every pod, the data directory is /var/lib/mysql/data.
    const { remove } = faults.add({ ...rule, member: 'mysql' });
    await upload(rule.member, faults.file, RULES);
    return async () => {
      remove();
      await upload(rule.member, faults.file, RULES);
    };
  },
  async restart(member) {
    const [log] = await Promise.all([
      installation.run(['logs', '--follow', member, '-c', 'mysql'], { timeoutMs: 600_000 }),
      installation.run(['delete', 'pod', member, '--wait=false']),
    ]);
    return log;
  },
  kill: (member) => signalServer(installation, member, SERVERS.mysql, 'KILL'),
  async restartOperators() {
    const operators = `${LABELS.component}=${WORKLOADS.operator}`;
    await installation.run(['delete', 'pods', '-l', operators, '--wait=false']);
  },
  holdfast: installation.holdfast,
});

slowTest('members whose disks need three minutes', { timeout: 2_400_000 }, async (t) => {
  const faults = await DiskFaults.build(temporaryDirectory('holdfast-slow-'));
  await installation.install(t);
  await preload(faults);
  const bed = bedOf(faults);
  await fill(bed);
  for (const [name, run] of Object.entries(CASES)) await t.test(name, (step) => run(step, bed));
});
