import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resource } from '../property/fields-and-order.ts';
import { openApiDocument } from './openapi.ts';

interface Operation {
  readonly operationId: string;
  readonly responses: Readonly<Record<string, { readonly headers?: object }>>;
}

interface Schema {
  readonly required: readonly string[];
  readonly additionalProperties: boolean;
  readonly properties: Readonly<Record<string, unknown>>;
}

const { openapi, paths, components } = openApiDocument([resource]) as unknown as {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

test('the OpenAPI document lists the HTTP status codes of every operation', () => {
  assert.equal(openapi, '3.1.0');
  const documented = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(operations)
      .filter(([method]) => method !== 'parameters')
      .map(([method, { responses }]) => [`${method} ${path}`, Object.keys(responses).join(' ')]),
  );
  assert.deepEqual(Object.fromEntries(documented), {
    'get /api/property': '200 304 400 405 429 503 default',
    'post /api/property': '201 400 405 409 413 415 422 429 503 default',
    'get /api/property/{id}': '200 304 400 404 405 429 503 default',
    'put /api/property/{id}': '200 400 404 405 409 412 413 415 422 429 503 default',
    'delete /api/property/{id}': '204 400 404 405 409 412 422 429 503 default',
    'get /api/openapi.json': '200 405 429 default',
    'get /healthz': '200 405 default',
    'get /readyz': '200 405 503 default',
    'get /startupz': '200 405 503 default',
  });
  const { headers = {} } = paths['/healthz']?.['get']?.responses['405'] ?? {};
  assert.deepEqual(Object.keys(headers), ['Allow']);
});

test("the OpenAPI schemas list a resource's fields with their constraints", () => {
  const { NewProperty, Property } = components.schemas;
  assert.deepEqual(NewProperty?.required, ['address']);
  assert.equal(NewProperty?.additionalProperties, false);
  assert.deepEqual(NewProperty?.properties['price'], {
    type: ['number', 'null'],
    minimum: 0,
    maximum: 9_999_999_999_999.99,
    multipleOf: 0.01,
    description: 'Exact decimal with at most two decimal places.',
  });
  assert.equal(Property?.required.length, 11);
});

test('the operations that need a token have a security requirement and a 401', () => {
  const secured = (auth: 'none' | 'writes' | 'all') =>
    Object.values(openApiDocument([resource], auth)['paths'] as typeof paths)
      .flatMap((operations) => Object.values(operations))
      .filter((operation) => 'security' in operation && '401' in operation.responses)
      .map(({ operationId }) => operationId)
      .join(' ');
  assert.equal(secured('none'), '');
  assert.equal(secured('writes'), 'createProperty replaceProperty deleteProperty');
  assert.equal(
    secured('all'),
    'listProperties createProperty getProperty replaceProperty deleteProperty describe',
  );
});
