import { printable } from '../../../common/terminal/printable.ts';
import type { Action, Finding, ListStep, Operation } from '../history.ts';

const SHOWN_ELEMENTS = 5;

export const timeText = (ms: number): string => (ms / 1000).toFixed(3);

const listText = (values: readonly number[]): string =>
  `[${values.length > SHOWN_ELEMENTS ? '…, ' : ''}${values.slice(-SHOWN_ELEMENTS).join(', ')}]`;

const stepText = (step: ListStep): string =>
  'read' in step
    ? `read list ${step.key} → ${listText(step.read)}`
    : `append ${step.append} to list ${step.key}`;

const matchText = (matched: boolean | undefined): string =>
  matched === undefined ? '' : ` → ${matched ? '1 row' : 'no row'}`;

const valueText = ({ value, server }: { value?: number | null; server?: number }): string =>
  value === undefined
    ? ''
    : ` → ${value ?? 'no row'}${server === undefined ? '' : ` from server ${server}`}`;

function actionText(action: Action): string {
  switch (action.type) {
    case 'read':
      return `read register ${action.key}${action.forUpdate ? ' FOR UPDATE' : ''}${valueText(action)}`;
    case 'write':
      return `write ${action.value} to register ${action.key}`;
    case 'update': {
      const condition = action.expected === undefined ? '' : ` if it is ${action.expected}`;
      return `update register ${action.key} to ${action.value}${condition}${matchText(action.matched)}`;
    }
    case 'delete':
      return `delete register ${action.key}${matchText(action.matched)}`;
    case 'lists':
      return action.steps.map(stepText).join('; ') || 'begin';
    case 'transfer':
      return `transfer ${action.amount} from account ${action.from} to ${action.to}`;
    case 'audit':
      return `read the balances → ${listText(action.balances)}`;
    case 'row lock':
    case 'named lock': {
      if (action.hold === undefined) return `wait for the ${action.type}`;
      const { fromMs, untilMs } = action.hold;
      const end = untilMs > fromMs ? `, and still hold it at ${timeText(untilMs)} s` : '';
      return `get the ${action.type} by ${timeText(fromMs)} s${end}`;
    }
    case 'insert':
      return `insert ${action.value}`;
    case 'scan':
      return `scan the inserts → ${listText(action.values ?? [])}`;
    case 'replica read':
      return `read the latest insert${valueText(action)}`;
    case 'xa prepare':
      return `prepare an XA transaction that adds 1 to balance ${action.key}`;
    case 'xa commit':
      return `commit the XA transaction '${action.xid}'`;
    case 'event':
      return `create an event that adds 1 to balance ${action.key}`;
    case 'generated DDL':
    case 'generated SQL':
      return `schema ${action.seed}: ${action.sql}`;
    case 'balances':
      return 'read the balances of XA transactions and events';
    case 'xa recover':
    case 'connect':
    case 'setup':
    case 'truncate':
      break;
  }
  return action.type;
}

export function describeOperation(operation: Operation): string {
  const { startMs, endMs, endpoint, outcome, error } = operation;
  const result = error === undefined ? outcome : `${outcome}, ${error.code}: ${error.message}`;
  return `${timeText(startMs)}–${timeText(endMs)} s, ${endpoint}: ${actionText(operation)} (${result})`;
}

/** Describes a finding for a terminal, with a numbered line for each operation. */
export const describeFinding = ({ kind, text, operations }: Finding): string =>
  [
    `${kind}: ${text}`,
    ...operations.map((one, index) => `  ${index + 1}. ${describeOperation(one)}`),
  ]
    .map(printable)
    .join('\n');
