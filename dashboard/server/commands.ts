import type { Fault, Load, DashboardCommand, Scenario } from '../protocol.ts';
import { FAULTS } from '../words.ts';

const LOADS: Readonly<Record<Load, true>> = { off: true, gentle: true, heavy: true };
const SCENARIOS: Readonly<Record<Scenario, true>> = {
  'primary-kill': true,
  'primary-freeze': true,
  'master-kill': true,
  'edge-pause': true,
  'one-of-everything': true,
  surprise: true,
};

const isKeyOf = <K extends string>(keys: Readonly<Record<K, unknown>>, key: unknown): key is K =>
  typeof key === 'string' && Object.hasOwn(keys, key);

/**
 * Parses the body of a command.
 * @returns undefined if it is not a valid command
 */
export function parseCommand(body: string): DashboardCommand | undefined {
  let fields: Readonly<Record<string, unknown>> | null;
  try {
    fields = JSON.parse(body) as typeof fields;
  } catch {
    return undefined;
  }
  const { do: action, load, story, part, shard = 0, confirmed = '' } = fields ?? {};
  const isValid =
    action === 'load'
      ? isKeyOf(LOADS, load)
      : action === 'story'
        ? isKeyOf(SCENARIOS, story)
        : (action === 'back' || isKeyOf<Fault>(FAULTS, action)) && typeof part === 'string';
  const hasValidOptions = Number.isInteger(shard) && typeof confirmed === 'string';
  return isValid && hasValidOptions ? (fields as unknown as DashboardCommand) : undefined;
}
