import { readShards } from '../../common/config/shard-access.ts';
/*
 * The program for the last step of adding shards. API writes are routed to shards by idempotency
 * key, and this program assigns each new shard a share of the keys (see grow.ts). It prints one
 * line per routing change, and exits.
 */
import { createLog } from '../../common/log.ts';
import { connect } from '../../common/mysql-client/index.ts';
import { orExit } from '../config.ts';
import { grow } from './grow.ts';

// Exit when the parent process is gone, because nothing else would stop this one.
process.once('disconnect', () => process.exit());
process.channel?.unref();

const log = createLog('shards', 'error');
const clients = orExit(readShards).map((options) => connect({ ...options, poolSize: 1, log }));
await grow(clients, (step) => process.stdout.write(`${step}\n`), new AbortController().signal);
await Promise.all(clients.map((db) => db.close()));
