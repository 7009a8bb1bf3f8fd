import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nginxConf } from './conf.ts';

test('redirects browsers from / to the dashboard', () => {
  const settings = {
    directory: '/data/nginx-0',
    httpPort: 8000,
    healthPort: 18_080,
    webPorts: [18_040, 18_041],
    cacheSeconds: 1,
  };
  assert.match(
    nginxConf({ ...settings, pagePort: 18_071 }),
    /if \(\$http_accept ~ text\/html\) \{\s+return 302 http:\/\/127\.0\.0\.1:18071\/;/,
  );
  assert.doesNotMatch(nginxConf(settings), /text\/html/);
});
