import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../settings.ts';
import { exposureWarnings } from './api.ts';

test('normalizes configured CORS origins to the form of the Origin header', () => {
  const originsOf = (corsOrigins: unknown) =>
    settingsFrom([{ api: { corsOrigins } }]).api.corsOrigins;
  assert.equal(
    originsOf(['HTTPS://App.test:443/', 'http://bücher.test:81']),
    'https://app.test,http://xn--bcher-kva.test:81',
  );
  for (const wrong of [
    'app.test',
    'https://a.test/path',
    'https://*.a.test',
    'https://a$b',
    'null',
  ])
    assert.throws(() => originsOf(wrong), /expected origins such as/, wrong);
});

test('rejects a configuration that sets only one of api.auth and api.tokensSecret', () => {
  assert.throws(() => settingsFrom([{ 'api.auth': 'all' }]), /set api\.tokensSecret/);
  assert.throws(() => settingsFrom([{ 'api.tokensSecret': 'a' }]), /the API would stay open/);
});

test('a load balancer is refused without tokens, and gets a warning without HTTPS', () => {
  const warned = (...layers: object[]) => exposureWarnings(settingsFrom(layers)).join();
  const published = { 'edge.service': 'LoadBalancer' };
  const tokens = { api: { auth: 'writes', tokensSecret: 'a' } };
  assert.equal(warned(), '');
  assert.throws(() => warned(published), /edge\.service.* set api\.auth .* or use ClusterIP/);
  assert.doesNotThrow(() => settingsFrom([published, { databaseOnly: true }]));
  assert.match(warned(published, tokens), /without HTTPS/);
  assert.equal(warned(published, tokens, { 'edge.tls.secret': 'b' }), '');
});
