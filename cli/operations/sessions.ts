import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { EXIT, print, type Where } from '../../common/terminal/command.ts';
import { locationOf } from '../../common/terminal/location.ts';
import { printableLines } from '../../common/terminal/printable.ts';
import type { StatementsReport } from '../../operator/diagnose/survey.ts';
import { OPERATOR_TIMEOUT_MS } from '../../platform/sessions/gather.ts';
import { sessionLines } from '../../platform/sessions/lines.ts';
import { statementLines, type StatementsView } from '../../platform/sessions/statement-lines.ts';
import type { SessionView } from '../../platform/sessions/view.ts';
import { platformAt, stackAt } from './running-stack.ts';

interface Options extends Where {
  readonly statements?: boolean;
  readonly all?: boolean;
  readonly json?: boolean;
}

// JSON.stringify leaves C1 and bidirectional controls as they are. Their escapes are valid JSON.
const asJson = (view: object): string => printableLines(JSON.stringify(view, undefined, 2));

/** @param only reads only this shard @throws Problem if a shard's operator does not respond */
async function readStatements(root: Where, all: boolean, only?: number): Promise<StatementsView> {
  const platform = platformAt(root);
  const shards = await platform.shards();
  const wanted = only === undefined ? Array.from({ length: shards }, (_, shard) => shard) : [only];
  const command = { path: OPERATOR_API.statements, body: { all }, timeoutMs: OPERATOR_TIMEOUT_MS };
  const reports = await Promise.all(
    wanted.map(async (shard) => {
      const stack = await stackAt(await platform.shard(shard));
      return { ...((await stack.sendToOperator(command)) as unknown as StatementsReport), shard };
    }),
  );
  return {
    shards,
    missing: reports.flatMap(({ shard, unreachable }) =>
      unreachable.map((member) => ({ shard, member })),
    ),
    statements: reports
      .flatMap(({ shard, statements }) => statements.map((one) => ({ shard, ...one })))
      .toSorted((a, b) => b.totalSeconds - a.totalSeconds),
  };
}

/**
 * `holdfast sessions`: lists the gateways' clients, their lock waits, and what a failover would do
 * to them, or else the costliest statements. Exits with 1 if a gateway's sessions are missing.
 */
export async function sessions(options: Options): Promise<number> {
  const { root, shard: located } = await platformAt(options).locate();
  const only = located > 0 ? located : options.shard;
  const all = options.all === true;
  if (options.statements === true) {
    const costs = await readStatements(root, all, only);
    print(options.json === true ? asJson(costs) : statementLines(costs, all).join('\n'));
    return EXIT.ok;
  }
  const view = await (await stackAt(root)).sessions(only);
  const killCommand = ({ shard, member, thread }: SessionView): string =>
    `npx holdfast kill ${member} ${thread}${shard === 0 ? '' : ` --shard ${shard}`}${locationOf(root)}`;
  if (options.json === true) print(asJson(view));
  else print(sessionLines(view, { all, killCommand }).join('\n'));
  return view.missing.some(({ kind }) => kind === 'gateway') ? EXIT.failed : EXIT.ok;
}
