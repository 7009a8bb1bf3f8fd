import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Routes } from '../http/app.ts';
import { routes as property } from '../property/routes.ts';
import { checkPlacements, placedByPath } from './placement.ts';

test("a request is routed to the shard of the API resource that registered the route, even if the URL is outside that resource's path", () => {
  const booking: Routes = {
    resource: { ...property.resource, name: 'booking', shard: 1 },
    add: (router) => void router.get('/api/guests/:name/bookings', () => undefined),
  };
  const paths = ['/api/guests/ada/bookings', '/api/guests', '/api/property/1'];
  assert.deepEqual(
    paths.map(placedByPath([property, booking])).map((resource) => resource?.name),
    ['booking', undefined, undefined],
  );
});

test("the API's property resource cannot be assigned to one shard, because its rows are spread over all shards", () => {
  const placed = { ...property, resource: { ...property.resource, shard: 1 } };
  assert.throws(() => checkPlacements([placed], 2, {}), /property has rows on all shards/);
});
