import { run, RunError, type RunOptions } from '../../common/system/run.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { renew, tls } from '../harness/certificate.ts';
import { GatewayBed, SHOP } from '../harness/gateway.ts';
import { Stock } from '../oracle/servers/stock.ts';

/**
 * Options that configure the stock MySQL server like a cluster member wherever a setting affects
 * query results. Any remaining difference is then caused by the gateway.
 */
const AS_A_MEMBER = [
  '--gtid-mode=ON',
  '--enforce-gtid-consistency=ON',
  '--disabled-storage-engines=MyISAM,MRG_MYISAM,MEMORY,CSV,ARCHIVE,BLACKHOLE,FEDERATED',
  '--loose-innodb-native-foreign-keys=ON',
  '--log-bin-trust-function-creators=ON',
  '--default-time-zone=+00:00',
  '--event-scheduler=OFF',
  '--skip-name-resolve',
  '--table-open-cache-instances=4',
  '--local-infile=ON',
];

/** The databases that the test suites create. */
const DATABASES = [
  'test',
  'test1',
  'test2',
  'mysqltest',
  'mysqltest1',
  'mysqltest2',
  'db1',
  'client_test_db',
];
const GRANTS = DATABASES.map((name) => `GRANT ALL ON ${name}.* TO ${SHOP.user};`).join('');
const RESET = `${DATABASES.map((name) => `DROP DATABASE IF EXISTS ${name};`).join('')} CREATE DATABASE test`;

export interface Outcome {
  readonly hasPassed: boolean;
  readonly output: string;
}

export const outcomeOf = (argv: readonly string[], options: RunOptions): Promise<Outcome> =>
  run(argv, options).then(
    ({ stdout }) => ({ hasPassed: true, output: stdout }),
    (error: unknown) => ({
      hasPassed: false,
      output: (error instanceof RunError && error.output) || String(error),
    }),
  );

/** The connection options for MySQL's command-line test programs. */
export const loginOptions = (port: number): readonly string[] => [
  '--no-defaults',
  `--host=${SHOP.host}`,
  `--port=${port}`,
  `--user=${SHOP.user}`,
  `--password=${SHOP.password}`,
  '--database=test',
];

/** A stock server, and a cluster behind a gateway. Both have an application's account. */
export class Servers {
  readonly #stock: Stock;
  readonly #bed: GatewayBed;

  private constructor(stock: Stock, bed: GatewayBed) {
    this.#stock = stock;
    this.#bed = bed;
  }

  static async start(): Promise<Servers> {
    // InnoDB recalculates statistics in the background, even during an INSERT, which would make
    // the row estimates of EXPLAIN depend on timing.
    const [stock, bed] = await Promise.all([
      Stock.start([...AS_A_MEMBER, '--innodb-stats-auto-recalc=OFF']),
      GatewayBed.start({
        performanceSchema: 'full',
        config: { local_infile: 'ON', innodb_stats_auto_recalc: 'OFF' },
      }),
    ]);
    await stock.root.query(`CREATE USER ${SHOP.user} IDENTIFIED BY '${SHOP.password}'; ${GRANTS}`);
    await bed.asRoot(`DROP DATABASE ${SHOP.database}; ${GRANTS}`);
    await renew('localhost');
    await bed.startGateway(0, {
      GATEWAY_CERTIFICATE: tls.certificate,
      GATEWAY_KEY: tls.key,
      LOG_LEVEL: 'warn',
    });
    return new Servers(stock, bed);
  }

  /** Runs a client against both servers concurrently, each with an empty database `test`. */
  async run<T>(client: (port: number) => Promise<T>): Promise<{ stock: T; gateway: T }> {
    const on = async (port: number): Promise<T> => {
      using connection = await connectSql({
        ...SHOP,
        port,
        database: '',
        allowPublicKeyRetrieval: true,
        multipleStatements: true,
      });
      await connection.query(`SET foreign_key_checks = 0; ${RESET}`);
      // EXPLAIN counts deleted rows until InnoDB purges them. An open snapshot holds the purge back.
      await connection.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
      return await client(port);
    };
    const [stock, gateway] = await Promise.all([on(this.#stock.port), on(this.#bed.port)]);
    return { stock, gateway };
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stock.stop(), this.#bed.stop()]);
  }
}
