import { MEMBERS_SETTING } from '../common/members.ts';
import { USERS } from '../common/names.ts';
import { readConfig, text } from '../config/environment.ts';
import { SILENT } from '../mysql-client/log.ts';
import { WatchedTopology } from '../mysql-client/topology.ts';
import { installProcedures } from './install.ts';

/* A program of its own, so that the gateway never has the operator's password. */

const { members, password } = readConfig(
  {
    members: MEMBERS_SETTING,
    password: {
      variable: 'MYSQL_OPERATOR_PASSWORD',
      parse: text,
      meaning: 'password of the operator account',
      secret: true,
    },
  },
  process.env,
);
process.once('disconnect', () => process.exit(1));
const targets = members.map((member) => ({ member, user: USERS.operator, password }));
const topology = new WatchedTopology({ targets, poolSize: 1, log: SILENT });
await installProcedures(topology, new AbortController().signal);
process.exit(0);
