import { UsageError } from '../../../common/terminal/command.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { shellWord } from '../../../common/terminal/shell-word.ts';
import { serverOf, urlOf, type Address } from './adapter.ts';

/*
 * Connection string formats for common drivers. Each works on the first login, with or without TLS.
 * Without TLS, a driver needs the server's RSA public key, which some drivers request only if an
 * option allows it.
 */

/**
 * The parts of a connection string. The user and database names must have been validated by
 * common/mysql/database-names.ts. `database` is empty if the connection has no default database.
 */
export interface Target extends Address {
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

/** Formats a login for a specific driver. */
export type Form = (target: Target) => string;

const RSA = 'allowPublicKeyRetrieval=true';
const PLAIN = /^[\w.:-]*$/;

const url =
  (scheme: string, query = ''): Form =>
  (to) =>
    `${urlOf(to, to.user, to.password, to.database).replace('mysql', scheme)}${query}`;

const withRsa = url('mysql', `?${RSA}`);

const jdbc: Form = (to) =>
  `jdbc:mysql://${serverOf(to)}/${to.database}?user=${to.user}&password=${encodeURIComponent(to.password)}&${RSA}`;

/**
 * Formats a DSN for Go's MySQL driver, which needs `parseTime` to scan date columns into a
 * `time.Time`.
 */
const go: Form = (to) =>
  `${to.user}:${to.password}@tcp(${serverOf(to)})/${to.database}?parseTime=true`;

const keywords: Form = ({ host, port, user, password, database }) =>
  JSON.stringify({ host, port, user, password, database });

const adoValue = (text: string): string =>
  PLAIN.test(text) ? text : `"${text.replaceAll('"', '""')}"`;

const FORMS: Readonly<Record<string, Form>> = {
  'connector-python': keywords,
  django: ({ host: HOST, port: PORT, user: USER, password: PASSWORD, database: NAME }) =>
    JSON.stringify({ ENGINE: 'django.db.backends.mysql', NAME, USER, PASSWORD, HOST, PORT }),
  doctrine: url('mysql'),
  dotnet: ({ host, port, user, password, database }) =>
    `Server=${host};Port=${port};Database=${database};User ID=${user};Password=${adoValue(password)};AllowPublicKeyRetrieval=true`,
  drizzle: withRsa,
  flyway: jdbc,
  go,
  gorm: go,
  hibernate: jdbc,
  jdbc,
  knex: withRsa,
  laravel: url('mysql'),
  mariadb: url('mariadb', `?${RSA}`),
  mysql: ({ host, port, user, password, database }) =>
    `mysql --protocol=TCP -h ${host} -P ${port} -u ${user} --password=${shellWord(password)} --get-server-public-key ${database}`.trimEnd(),
  mysql2: withRsa,
  mysqlclient: keywords,
  pdo: (to) =>
    `mysql:host=${serverOf(to)};dbname=${to.database};user=${to.user};password=${to.password.replaceAll(';', ';;')}`,
  'percona-toolkit': ({ host, port, user, password, database }) =>
    `h=${host},P=${port},u=${user},p=${password.replaceAll(',', '\\,')}${database === '' ? '' : `,D=${database}`}`,
  prisma: withRsa,
  pymysql: keywords,
  rails: url('mysql2'),
  sequelize: withRsa,
  sqlalchemy: url('mysql+pymysql'),
  // TypeORM ignores the query string of a URL, so pass the driver option in `extra`.
  typeorm: (to) =>
    JSON.stringify({
      type: 'mysql',
      url: url('mysql')(to),
      extra: { allowPublicKeyRetrieval: true },
    }),
};

/**
 * Returns a driver's formatter.
 * @throws UsageError for an unknown driver, listing the known ones
 */
export function formFor(driver: string): Form {
  const name = driver.trim().toLowerCase();
  const form = Object.hasOwn(FORMS, name) ? FORMS[name] : undefined;
  if (form !== undefined) return form;
  throw new UsageError(
    `Unknown driver "${printable(driver)}". Omit --for to get a standard URL, or choose one of: ${Object.keys(FORMS).join(', ')}.`,
  );
}
