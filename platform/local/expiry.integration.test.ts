import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { issue, overHttp1 } from '../../service/access/testing/https.ts';
import { ask } from '../../service/testing/http.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import type { Finding } from '../doctor/finding.ts';
import { portsFrom } from './stack/layout.ts';

/** The operator checks once a minute. */
const WAIT = { timeoutMs: 100_000, everyMs: 1000 };

slowTest('a stack warns of what expires, and runs afterward', { timeout: 280_000 }, async (t) => {
  const stack = await TestStack.create();
  t.after(stack.kill);
  const directory = temporaryDirectory('holdfast-expiry-');
  const { basePort, httpPort } = stack.config;
  const https = `https://127.0.0.1:${httpPort + 1}`;
  const authority = await makeAuthority();
  const write = async (name: string, days: number): Promise<string> => {
    const { certificate, key } =
      name === 'https'
        ? await issue(days)
        : await makeCertificate(authority, { names: ['localhost'], days });
    writeFileSync(join(directory, name), certificate + key);
    return join(directory, name);
  };
  const settings = set(
    `edge.tls.certificate=${await write('https', -0.5)}`,
    `edge.tls.port=${httpPort + 1}`,
    `gateway.tls.certificate=${await write('gateway', 0.05)}`,
  );
  const doctor = async (): Promise<string> => {
    const { stdout } = await stack.run('doctor', '--json', ...settings);
    const { findings } = JSON.parse(stdout) as { findings: Finding[] };
    const own = findings.filter(({ check }) => check === 'expiry');
    return own.map(({ result, cause }) => `${result}: ${cause}`).join('\n');
  };
  /** Waits until the metrics have exactly these names within their warning period. */
  const alertsOn = (...names: readonly string[]) => {
    const alerting = async (): Promise<boolean> => {
      const page = await (
        await fetch(`http://127.0.0.1:${portsFrom(basePort).operator}/metrics`)
      ).text();
      const samples = (metric: string) => [
        ...page.matchAll(new RegExp(`^holdfast_operator_${metric}\\{.*name="(.*)"\\} (.*)$`, 'gm')),
      ];
      const limits = new Map(
        samples('expiry_warning_seconds').map(([, name, value]) => [name, Number(value)]),
      );
      const due = samples('expiry_seconds').filter(
        ([, name, value]) => Number(value) < (limits.get(name) ?? 0),
      );
      return (
        due
          .map(([, name]) => String(name))
          .toSorted()
          .join() === names.join()
      );
    };
    return waitFor(`the metrics to warn of [${names.join()}]`, alerting, WAIT);
  };
  const CERTIFICATES =
    /^error: The HTTPS certificate expired at .*\nwarning: The gateway's TLS certificate expires at /m;

  await t.test('doctor names the certificates before the start', async () => {
    assert.match(await doctor(), CERTIFICATES);
  });

  await t.test(
    'nginx starts with an expired certificate, and only verification fails',
    async () => {
      const { url } = await stack.start(...settings);
      assert.match(
        stack.supervisor.output(),
        /Warning: Clients that verify the HTTPS .* expired at/,
      );
      assert.equal((await ask(url, '/api/property')).status, 200);
      await assert.rejects(overHttp1(https), /has expired/);
    },
  );

  await t.test('the metrics, doctor and events name each cause', async () => {
    using root = await stack.connect();
    for (const [user, days] of [
      ['stale', 91],
      ['aging', 89],
      ['fresh', 70],
    ] as const) {
      await root.query(`SET timestamp = ${Math.floor(Date.now() / 1000) - days * 86_400}`);
      await root.query(
        `CREATE USER ${user} IDENTIFIED BY 'secret' PASSWORD EXPIRE INTERVAL 90 DAY`,
      );
    }
    await alertsOn("'aging'@'%'", "'stale'@'%'", 'gateway', 'https');
    const findings = await doctor();
    t.diagnostic(findings);
    assert.match(findings, CERTIFICATES);
    assert.match(findings, /^warning: The password of 'stale'@'%' expired at /m);
    assert.match(findings, /^warning: The password of 'aging'@'%' expires at /m);
    const ssl = { ca: authority.certificate };
    const login = { host: '127.0.0.1', port: basePort + 6, password: 'secret', ssl };
    using session = await connectSql({ ...login, user: 'aging' });
    await session.query('DO 1');
    await assert.rejects(connectSql({ ...login, user: 'stale' }), /password has expired/);
    const events = await stack.output('events');
    assert.match(events, /The HTTPS certificate expired at /);
    assert.match(events, /The gateway's TLS certificate expires at /);
  });

  await t.test('the remedies end the warnings, without a restart', async () => {
    await write('https', 90);
    await write('gateway', 90);
    await stack.query('ALTER USER stale ACCOUNT LOCK');
    await stack.query("ALTER USER aging IDENTIFIED BY 'renewed'");
    await alertsOn();
    assert.match(await doctor(), /^ok: Nothing expires soon\. The 'fresh'@'%' password is next/);
    assert.equal((await overHttp1(https)).status, 200);
  });
});
