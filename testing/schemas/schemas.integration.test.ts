import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateSchema, type Session } from '../../drills/sql/schemas/generate.ts';
import { slowTest } from '../../testing/tiers.ts';
import { richest, runSchemas } from './run.ts';

const generated = (seeds: readonly number[]): readonly (readonly [number, readonly Session[]])[] =>
  seeds.map((seed) => [seed, generateSchema(seed)]);

/** 4 and 38 have expressions that depend on the time zone. */
const QUICK_SEEDS = [4, 15, 38, 52, 54, 55];

/** Rows from two time zones. The first row of a transaction has no time, so it does not use the zone. */
const BOOKINGS: readonly Session[] = [
  [
    `CREATE TABLE s0_t0 (n INT PRIMARY KEY, at TIMESTAMP NULL, booked_on DATE AS (DATE(at)) STORED UNIQUE,
      hour INT AS (HOUR(at)) STORED)`,
    'INSERT INTO s0_t0 (n, at) VALUES (1, NULL)',
    "INSERT INTO s0_t0 (n, at) VALUES (2, '2026-01-02 12:00')",
    "SET time_zone = '-05:00'",
    "INSERT INTO s0_t0 (n, at) VALUES (3, NULL), (4, '2026-01-01 21:30')",
  ],
];

test('a few schemas are unchanged on every path', { timeout: 600_000 }, async (t) => {
  const schemas = new Map([[0, BOOKINGS], ...generated(QUICK_SEEDS)]);
  assert.deepEqual(
    await runSchemas({ schemas, tables: () => ['s0_t0'], log: (line) => t.diagnostic(line) }),
    [],
  );
});

slowTest('200 generated schemas are unchanged on every path', { timeout: 3_600_000 }, async (t) => {
  const schemas = new Map(generated(Array.from({ length: 200 }, (_, at) => at + 1)));
  assert.deepEqual(
    await runSchemas({
      schemas,
      tables: (content) => richest(content, 2),
      log: (line) => t.diagnostic(line),
    }),
    [],
  );
});
