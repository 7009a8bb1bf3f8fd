import { join } from 'node:path';
import type { Launch } from '../../../drills/gateway/child.ts';
import {
  GO,
  GO_DRIVER,
  goProgram,
  installed,
  JDK,
  MAVEN,
  PYMYSQL,
  PYTHON,
  pythonPackages,
  type Toolchain,
} from '../../../drills/gateway/toolchains.ts';
import { commandOf, outputOf, sourceOf } from '../application.ts';
import { buildJava } from '../java.ts';
import type { Context, Row } from '../row.ts';
import { schemaOf } from '../schema.ts';
import { ItemWorkload, type Concurrency } from '../workload.ts';

const NPM_PACKAGES = ['typeorm@1.1.4', 'sequelize@6.37.8', 'knex@3.3.0', 'mysql2@3.27.0'];
const GO_MODULES = ['gorm.io/gorm@v1.31.2', 'gorm.io/driver/mysql@v1.6.1', GO_DRIVER];

const PHP: Toolchain = [
  'PHP 8.2 or newer (apt install php-cli php-mysql)',
  ['php', '-r', 'exit((int) !function_exists("mysqli_execute_query"));'],
];
const phpLibrary = (name: string, path: string): Toolchain => [
  `${path} (apt install ${name})`,
  ['php', '-r', `require "${path}/autoload.php";`],
];

const application =
  (
    build: (context: Context) => Launch | Promise<Launch>,
    concurrency: Concurrency = 'pool',
  ): Row['install'] =>
  async (context) => {
    const launch = await build(context);
    return {
      launch,
      version: await outputOf(context, commandOf(launch, 'version')),
      compare: async ({ url, account }) => {
        const output = await outputOf(context, commandOf(launch, 'migrate', url));
        return `${output}\n${await schemaOf(account)}`;
      },
      start: async (database) => new ItemWorkload(database, launch, concurrency),
    };
  };

const php = (file: string): Row['install'] =>
  application(() => ({ argv: ['php', sourceOf(file)] }), 'processes');

const python = (file: string, requirements: readonly string[]): Row['install'] =>
  application(async (context) => ({
    argv: ['python3', sourceOf(`python/${file}`)],
    env: await pythonPackages(context, requirements),
  }));

const node = (id: string, title: string): Row => ({
  id,
  title,
  driver: id,
  toolchains: [['npm', ['npm', '--version']]],
  install: application(async (context) => {
    const directory = await installed(context, {
      title: NPM_PACKAGES.join(', '),
      commands: [
        ['npm', 'install', '--prefix', '.', '--ignore-scripts', '--no-audit', ...NPM_PACKAGES],
      ],
    });
    return {
      argv: [process.execPath, sourceOf('node/main.cjs'), id],
      env: { NODE_PATH: join(directory, 'node_modules') },
    };
  }),
});

const buildHibernate = (context: Context): Promise<Launch> =>
  buildJava(context, 'Hibernate, HikariCP and Flyway', 'hibernate');

const buildGorm = async (context: Context): Promise<Launch> => ({
  argv: [await goProgram(context, sourceOf('gorm.go'), GO_MODULES)],
});

export const APPLICATIONS: readonly Row[] = [
  {
    id: 'rails',
    title: 'Rails (Active Record)',
    driver: 'rails',
    toolchains: [
      [
        'Active Record (apt install ruby-activerecord ruby-mysql2)',
        ['ruby', '-ractive_record', '-rmysql2', '-e', ''],
      ],
    ],
    install: application(() => ({ argv: ['ruby', sourceOf('rails/app.rb')] })),
  },
  {
    id: 'laravel',
    title: 'Laravel (Eloquent)',
    toolchains: [PHP, phpLibrary('php-laravel-framework', 'Illuminate')],
    install: php('laravel/app.php'),
  },
  {
    id: 'doctrine',
    title: 'Doctrine ORM',
    toolchains: [
      PHP,
      phpLibrary('php-doctrine-orm', 'Doctrine/ORM'),
      phpLibrary('php-symfony-cache', 'Symfony/Component/Cache'),
    ],
    install: php('doctrine.php'),
  },
  {
    id: 'django',
    title: 'Django',
    needs: '`--also test_NAME` for `manage.py test`',
    also: 'test_django',
    toolchains: [
      PYTHON,
      [
        'a C compiler and MySQL headers (apt install gcc pkg-config default-libmysqlclient-dev)',
        ['sh', '-c', 'cc --version && (pkg-config mysqlclient || pkg-config libmariadb)'],
      ],
    ],
    install: python('manage.py', ['Django==6.1.4', 'dj-database-url==3.2.0', 'mysqlclient==2.3.2']),
  },
  {
    id: 'sqlalchemy',
    title: 'SQLAlchemy',
    driver: 'sqlalchemy',
    toolchains: [PYTHON],
    install: python('alchemy.py', ['SQLAlchemy==2.1.11', 'alembic==1.21.0', ...PYMYSQL]),
  },
  {
    id: 'hibernate',
    title: 'Hibernate',
    driver: 'jdbc',
    toolchains: [JDK, MAVEN],
    install: application(buildHibernate),
  },
  node('typeorm', 'TypeORM'),
  node('sequelize', 'Sequelize'),
  node('knex', 'Knex'),
  { id: 'gorm', title: 'GORM', driver: 'go', toolchains: [GO], install: application(buildGorm) },
  {
    id: 'connector_python',
    title: 'Connector/Python',
    driver: 'connector-python',
    toolchains: [PYTHON],
    install: python('connector.py', ['mysql-connector-python==26.10.0']),
  },
  { id: 'mysqli', title: 'mysqli with compression', toolchains: [PHP], install: php('mysqli.php') },
];
