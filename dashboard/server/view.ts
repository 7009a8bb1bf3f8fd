import { NotRunningError } from '../../common/errors/problem.ts';
import type { VirtualIpView } from '../../common/servers/keepalived/status.ts';
import { headlineOf, shardLevel } from '../../platform/status/headline.ts';
import { processProblem } from '../../platform/status/health.ts';
import { statusNotes } from '../../platform/status/status-lines.ts';
import { conditionOf } from '../../platform/status/table.ts';
import type { StatusView } from '../../platform/status/view.ts';
import type { Part, View, VirtualIp } from '../protocol.ts';
import { changeOf } from './log.ts';
import type { Card, Observed } from './platforms/platform.ts';

/* Arranges the output of `holdfast status` for the browser. Nothing is judged or remembered here. */

function partOf({ row: rowName, ...card }: Card, { processes, operator }: StatusView): Part {
  const row = processes.find(({ name }) => name === rowName);
  if (row === undefined) return { ...card, role: null, state: 'missing', level: 'critical' };
  const problem = processProblem(row);
  return {
    ...card,
    ...conditionOf(row, operator),
    ...(row.name !== card.name && { pod: row.name }),
    ...(row.lagSeconds !== null && { lagSeconds: Number(row.lagSeconds.toFixed(1)) }),
    ...(problem !== undefined && { problem }),
  };
}

const readersOf = (status: StatusView): readonly Part[] =>
  status.processes
    .filter(({ kind }) => kind === 'reader')
    .map(({ name, isBehind }) => {
      const part = partOf({ name, row: name }, status);
      if (part.state !== 'running') return part;
      if (part.problem !== undefined) return { ...part, state: 'impaired' };
      return isBehind ? { ...part, state: 'behind', level: 'degraded' } : part;
    });

/** Replaces the names of pods with those of their cards, and omits nodes without an nginx. */
function named({ address, holder, nodes }: VirtualIpView, cards: readonly Card[]): VirtualIp {
  const nameOf = (row: string | null) => cards.find((card) => card.row === row)?.name;
  return {
    address,
    holder: nameOf(holder) ?? null,
    nodes: nodes.flatMap(({ name: row, priority, state }) => {
      const name = nameOf(row);
      return name === undefined ? [] : [{ name, priority, state }];
    }),
  };
}

export function viewOf({ status, cards, isBypassed = false }: Observed): View {
  const { virtualIp, lastFailover, shards } = status;
  const readers = readersOf(status);
  const site = status.operator?.site;
  return {
    headline: headlineOf(status),
    notes: statusNotes(status).flat(),
    parts: cards.map((card) => partOf(card, status)),
    ...(readers.length > 0 && { readers }),
    ...(site && { site: { role: site.role, peer: site.peer, lagSeconds: site.lagSeconds } }),
    ...(virtualIp && { virtualIp: { ...named(virtualIp, cards), isBypassed } }),
    ...(lastFailover && { lastFailover: changeOf(lastFailover) }),
    ...(shards && {
      shards: shards.map((shard) => ({
        level: shardLevel(shard),
        situation: shard.situation,
        primary: shard.primary,
        members: shard.members.map(({ name, role }) => ({ name, role })),
      })),
    }),
  };
}

/** The view for the error with which `holdfast status` would fail. */
export function viewOfError(error: Error): View {
  const isStopped = error instanceof NotRunningError;
  return {
    headline: {
      level: isStopped ? 'stopped' : 'unknown',
      state: isStopped ? 'not running' : 'unknown',
      detail: error.message,
    },
    parts: [],
  };
}
