import { argvOf } from '../../../common/system/run.ts';
import { testPrograms } from '../../harness/servers.ts';
import { outputOf } from '../application.ts';
import type { Row } from '../row.ts';
import { loginOptions } from './tools.ts';

export const MYSQL_CLIENT: Row = {
  id: 'mysql_client',
  title: '`mysql` client',
  toolchains: [],
  install: async (context) => {
    const { mysql } = await testPrograms();
    return {
      version: mysql.version,
      compare: ({ account }) => {
        const query = '--execute=SELECT CURRENT_USER(), DATABASE()';
        const args = ['--no-defaults', ...loginOptions(account), query, account.database];
        return outputOf(context, { argv: argvOf(mysql, args), env: mysql.env });
      },
    };
  },
};
