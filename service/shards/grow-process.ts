import { createLog } from '../../common/log.ts';
import { connect } from '../../mysql-client/index.ts';
import { orExit } from '../config.ts';
import { readShards } from './config.ts';
import { grow } from './grow.ts';

/* A program: the last step of adding shards. It prints one line for each change, and ends. */

// Nobody else would end it when the program that started it is gone.
process.once('disconnect', () => process.exit());
process.channel?.unref();

const log = createLog('shards', 'error');
const clients = orExit(readShards).map((options) => connect({ ...options, poolSize: 1, log }));
await grow(clients, (step) => process.stdout.write(`${step}\n`), new AbortController().signal);
await Promise.all(clients.map((db) => db.close()));
