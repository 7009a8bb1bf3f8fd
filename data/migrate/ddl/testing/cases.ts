/*
 * SQL scripts for the DDL replication tests. Each runs in one session, whose default database is
 * the empty `app`. `app` and `shop` are migrated, and `other` is not. A statement that only some
 * versions accept is in a version comment.
 */

const T = 'CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 10), (2, 20)';
const KEYLESS = 'CREATE TABLE k (n INT); INSERT INTO k VALUES (2), (1), (2)';
const OUTSIDE = 'CREATE TABLE other.o (id INT PRIMARY KEY, n INT)';
const AS_STATEMENT = 'SET binlog_format = STATEMENT';
const TRIGGER = 'CREATE TRIGGER other.tr AFTER INSERT ON other.o FOR EACH ROW DELETE FROM app.t';
const writingFunction = (name: string): string =>
  `CREATE FUNCTION ${name}() RETURNS INT DETERMINISTIC BEGIN DELETE FROM app.t; RETURN 1; END`;
const PARTITIONED = 'CREATE TABLE p (id INT PRIMARY KEY, n INT) PARTITION BY HASH (id)';
/**
 * Creates and selects a time zone whose offset changes in 2020, with a name unique to this server.
 */
const ZONE = `REPLACE mysql.time_zone VALUES (1, 'N'); REPLACE mysql.time_zone_name VALUES (@@server_uuid, 1);
  REPLACE mysql.time_zone_transition_type VALUES (1, 0, 3600, 0, 'A'), (1, 1, -1800, 1, 'B');
  REPLACE mysql.time_zone_transition VALUES (1, 1600000000, 1); SET time_zone = @@server_uuid`;

/** Scripts that the migration must replicate, so that the source and the copy end up equal. */
export const APPLIED: Readonly<Record<string, string>> = {
  'tables and indexes': `${T}; ${PARTITIONED}; ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE t;
    CREATE UNIQUE INDEX i USING BTREE ON app.t (n); CREATE INDEX j ON t (n, id); DROP INDEX i ON t;
    ALTER TABLE t ADD engine INT, ADD tablespace INT, ALGORITHM = INSTANT;
    ALTER TABLE t RENAME COLUMN engine TO x, RENAME INDEX j TO engine, ADD CHECK (n > 0);
    ALTER TABLE p ADD PARTITION PARTITIONS 2; ALTER TABLE p TRUNCATE PARTITION p1;
    ALTER TABLE t ENGINE = InnoDB; ALTER TABLE t DISABLE KEYS; ${KEYLESS}; TRUNCATE k;
    CREATE TABLE gone (n INT); DROP TABLES IF EXISTS gone, shop.missing`,
  'session settings': `${T}; SET sql_mode = 'ANSI,NO_BACKSLASH_ESCAPES', time_zone = '+05:30',
      timestamp = 1000000000.000123, foreign_key_checks = 0, lc_time_names = 'de_DE',
      auto_increment_increment = 7, auto_increment_offset = 3, explicit_defaults_for_timestamp = 0,
      default_collation_for_utf8mb4 = utf8mb4_general_ci, collation_server = latin1_bin;
    ALTER TABLE "app"."t" ADD r REAL COMMENT '\\', ADD at DATETIME(6) DEFAULT NOW(6), ADD ts TIMESTAMP,
      ADD s SERIAL, ADD day CHAR(12) CHARSET utf8mb4 DEFAULT (DAYNAME('2020-01-01')),
      ADD FOREIGN KEY (n) REFERENCES missing (id);
    DROP DATABASE shop; CREATE DATABASE shop;
    BEGIN; DELETE FROM t WHERE id = 1; SAVEPOINT "a b"; DELETE FROM t; ROLLBACK TO "a b"; COMMIT`,
  latin1: `SET NAMES latin1; CREATE TABLE \`größe\` (\`é\` CHAR(9) DEFAULT 'ü', e ENUM('ä'));
    INSERT INTO \`größe\` () VALUES (); CREATE TABLE \`è\` SELECT * FROM \`größe\`;
    CREATE TEMPORARY TABLE temp LIKE \`größe\`; CREATE TABLE \`à1\` LIKE temp;
    CREATE VIEW v AS SELECT \`é\` FROM \`größe\`; CREATE PROCEDURE p() SELECT 'é';
    CREATE TRIGGER \`tü\` BEFORE INSERT ON \`größe\` FOR EACH ROW SET @a = 'é';
    CREATE TABLE \`ö\` (n INT); DROP TABLE \`ö\`;
    SET sql_generate_invisible_primary_key = ON; CREATE TABLE \`ö\` (c CHAR(2) DEFAULT 'é')`,
  'the system time zone': `${T}; ALTER TABLE t ADD at DATETIME DEFAULT NOW(), ADD ts TIMESTAMP DEFAULT NOW();
    ALTER TABLE t ADD fixed TIMESTAMP DEFAULT '2020-01-01'; ALTER TABLE t MODIFY at TIMESTAMP`,
  'a time zone that only the origin has': `${T}; ${ZONE}; SET timestamp = 1600000001;
    ALTER TABLE t ADD at DATETIME DEFAULT NOW(), ADD ts TIMESTAMP DEFAULT NOW();
    ALTER TABLE t MODIFY ts TIMESTAMP NOT NULL DEFAULT NOW()`,
  'version comments': `CREATE TABLE t (a INT COMMENT '/*!90000' /*!80030 , b INT */ /*!80400 , c INT */
      /*!90000 , d INT */ /*!99999 , e INT */);
    PREPARE s FROM 'ALTER TABLE t ADD f INT /*!80400 , ADD g INT */ /*!90000 , ADD h INT */'; EXECUTE s;
    /*!50001 CREATE ALGORITHM=MERGE */ /*!50013 DEFINER=event@localhost SQL SECURITY INVOKER */
      /*!50001 VIEW v AS SELECT 1 AS a */ /*!90000 , 2 AS b */;
    /*!50003 CREATE*/ /*!50003 TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET @a = 1 */;
    CREATE PROCEDURE p() BEGIN SELECT 1 /*!90000 + 1 */; END`,
  'inline REFERENCES': `${T}; CREATE TABLE c (first INT, a INT REFERENCES t (id) ON DELETE CASCADE, b INT,
      FOREIGN KEY (b) REFERENCES t (id));
    ALTER TABLE c ADD c INT REFERENCES app.t (id) ON DELETE SET NULL AFTER first, ADD (d INT REFERENCES t (id));
    INSERT INTO c (a, c) VALUES (1, 2), (2, 1); DELETE FROM t WHERE id = 1`,
  'a foreign key to a nonunique key': `SET @a = 1 /*!80400 , restrict_fk_on_non_standard_key = OFF */;
    CREATE TABLE p (n INT, KEY (n)); CREATE TABLE c (n INT, FOREIGN KEY (n) REFERENCES p (n))`,
  'words that later versions reserve': `SET @sql = IF(@@version LIKE '8.0%',
      'CREATE TABLE library (external INT, manual INT, qualify INT)', 'CREATE TABLE t (n INT)');
    PREPARE s FROM @sql; EXECUTE s`,
  'generated invisible keys': `${KEYLESS}; SET sql_generate_invisible_primary_key = ON;
    CREATE TABLE g (a INT, b INT); INSERT INTO g VALUES (30, 40); CREATE TABLE s SELECT * FROM k;
    CREATE TABLE l LIKE k; CREATE TABLE m LIKE g;
    ALTER TABLE g DROP PRIMARY KEY, DROP my_row_id, ADD PRIMARY KEY (a)`,
  'copies of tables': `${T}; ${OUTSIDE}; INSERT INTO other.o TABLE t; CREATE TABLE shop.a LIKE t;
    CREATE TABLE b (LIKE shop.a); CREATE TABLE c SELECT *, UUID() AS u FROM other.o;
    CREATE TABLE p PARTITION BY HASH (id) SELECT * FROM t;
    CREATE TABLE d SELECT * FROM b; CREATE TABLE IF NOT EXISTS c SELECT 1;
    CREATE TABLE other.e LIKE t; CREATE TABLE other.f SELECT * FROM t`,
  'another default database': `USE other; CREATE TABLE t (n INT); CREATE TABLE app.t (id INT PRIMARY KEY);
    CREATE TABLE app.c (n INT, FOREIGN KEY (n) REFERENCES t (id)); CREATE TABLE app.s SELECT 1 AS n;
    CREATE VIEW app.v AS TABLE app.t; CREATE PROCEDURE app.p() DO 1; DROP TABLE t;
    CREATE TRIGGER app.tr BEFORE INSERT ON app.t FOR EACH ROW DO 1; ALTER DATABASE COLLATE ascii_bin`,
  'an online schema change': `${T}; CREATE TABLE _t_new LIKE t; ALTER TABLE _t_new ADD x INT;
    CREATE TRIGGER osc AFTER INSERT ON t FOR EACH ROW REPLACE _t_new (id, n) VALUES (NEW.id, NEW.n);
    INSERT INTO t VALUES (3, 30); INSERT IGNORE _t_new (id, n) TABLE t; ANALYZE TABLE _t_new;
    rename /* gh-ost */ table t to _t_old, app._t_new to app.t; DROP TABLE _t_old; DROP TRIGGER IF EXISTS osc;
    RENAME TABLE t TO shop.t; ALTER TABLE shop.t RENAME AS u`,
  'rows that all servers number alike': `${KEYLESS};
    ALTER TABLE k ADD holdfast_row_hash BINARY(64) AS (SHA2(JSON_ARRAY(n), 256)) INVISIBLE;
    ALTER TABLE k ADD id INT AUTO_INCREMENT, ADD KEY (id), ORDER BY holdfast_row_hash;
    ALTER TABLE k MODIFY id BIGINT AUTO_INCREMENT; CREATE TABLE e (n INT); ALTER TABLE e ADD id SERIAL`,
  storage: `CREATE TABLESPACE space; CREATE TABLE t (n INT) TABLESPACE space;
    ALTER TABLE t TABLESPACE = innodb_file_per_table;
    CREATE TABLE s TABLESPACE space SELECT 1 AS n; DROP TABLE s; DROP TABLESPACE space;
    CREATE TABLE IF NOT EXISTS t (n INT) ENGINE = MyISAM; CREATE TABLE other.m (n INT) ENGINE = MyISAM;
    SET sql_mode = ''; CREATE TABLE u (n INT) ENGINE = missing`,
  'stored programs': `CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1; ALTER FUNCTION f COMMENT 'c';
    CREATE PROCEDURE IF NOT EXISTS p() BEGIN DROP TABLE other.t; END; CREATE PROCEDURE q() DO 1; DROP PROCEDURE q;
    CREATE VIEW v AS SELECT f(); ALTER VIEW v AS SELECT 2; CREATE OR REPLACE VIEW w AS TABLE v; DROP VIEW w`,
  'scheduled events': `SET time_zone = '+02:00', timestamp = 1000000000;
    CREATE EVENT enable ON SCHEDULE EVERY 1 YEAR DO DO 1;
    CREATE EVENT event ON SCHEDULE AT NOW() + INTERVAL 1 HOUR DISABLE COMMENT 'past' DO DO 1;
    CREATE DEFINER = event@localhost EVENT IF NOT EXISTS app.do ON SCHEDULE EVERY 1 YEAR DISABLE ON SLAVE DO DO 1;
    ALTER EVENT do RENAME TO shop.comment ENABLE; ALTER DEFINER = CURRENT_USER() EVENT enable DO DO 2;
    ALTER DEFINER = event@my.host EVENT enable ON COMPLETION PRESERVE;
    CREATE EVENT gone ON SCHEDULE EVERY 1 YEAR DO DO 1; DROP EVENT gone`,
  'objects of selected and other databases in one DROP': `${T}; ${OUTSIDE}; ${KEYLESS};
    CREATE VIEW v AS SELECT 1; CREATE VIEW other.v AS SELECT 1; DROP VIEW v, other.v CASCADE;
    DROP TABLE other.o, t, app.k; SET NAMES latin1; CREATE VIEW other.\`ü\` AS SELECT 1`,
  'writes in statement format that cannot reach a migrated table': `${T}; ${OUTSIDE};
    CREATE TABLE c (id INT, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE); ${AS_STATEMENT};
    INSERT INTO other.o VALUES (7, 7); UPDATE other.o AS a, other.o AS b SET a.n = b.id;
    REPLACE INTO other.o (id, n) SELECT COUNT(*), SUM(n) FROM t FORCE INDEX (PRIMARY) WHERE id > 0;
    INSERT IGNORE other.o SELECT id, id FROM app.c; DROP TABLE c`,
  'statements without effect on the selection': `${T}; ${OUTSIDE}; CREATE USER u IDENTIFIED BY 'secret';
    CREATE ROLE r; GRANT SELECT ON app.* TO r; GRANT r TO u; SET DEFAULT ROLE r TO u; SET PASSWORD FOR u = 'x';
    REVOKE r FROM u; RENAME USER u TO v; DROP USER v; DROP ROLE r; FLUSH PRIVILEGES; OPTIMIZE TABLE t;
    XA START 'x'; INSERT INTO other.o VALUES (1, 1); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x';
    CREATE TEMPORARY TABLE t (n INT); ALTER TABLE t ADD x INT; TRUNCATE t; DROP TABLE t;
    ALTER DATABASE app READ ONLY = 1; ALTER SCHEMA READ ONLY 0 COLLATE ascii_bin;
    CREATE DATABASE APP; DROP DATABASE APP;
    CREATE TABLE mysql.heartbeat (n INT); SET binlog_format = STATEMENT;
    INSERT INTO mysql.heartbeat VALUES (1); DROP TABLE mysql.heartbeat`,
};

/** Writes to another database that reach a migrated table: the setup, the write and the error. */
const INDIRECT: readonly (readonly [string, string, RegExp])[] = [
  [TRIGGER, 'INSERT INTO other.o VALUES (1, 1)', /has a trigger/],
  [TRIGGER, 'INSERT INTO other.o VALUES (1, 1); DROP TRIGGER other.tr', /a later DROP TRIGGER/],
  [TRIGGER, `INSERT INTO other.o VALUES (1, 1); DROP TABLE other.o; ${OUTSIDE}`, /a later DROP/],
  ['CREATE VIEW other.v AS SELECT * FROM app.t', 'DELETE FROM other.v', /is a view/],
  [writingFunction('f'), 'INSERT INTO other.o VALUES (1, `F` ())', /calls a stored function/],
  [writingFunction('other.f'), 'INSERT INTO other.o VALUES (1, other.f())', /as a statement/],
  [writingFunction('other.f'), 'DO other.f()', /as a statement/],
  [
    `CREATE TABLE c (id INT, FOREIGN KEY (id) REFERENCES t (id)); CREATE FUNCTION other.g() RETURNS INT
      DETERMINISTIC BEGIN DELETE FROM app.t; INSERT INTO o VALUES (1, 1); RETURN 1; END`,
    'SELECT other.g()',
    /as a statement/,
  ],
  [
    writingFunction('other.f'),
    'USE other; INSERT INTO o VALUES (1, f()); DROP FUNCTION f',
    /a later DROP FUNCTION/,
  ],
  [
    writingFunction('other.e'),
    'USE other; INSERT INTO o VALUES (1, é()); DROP FUNCTION e',
    /a later DROP FUNCTION/,
  ],
  [
    `${writingFunction('f')}; CREATE VIEW v AS SELECT f() AS n`,
    'INSERT INTO other.o SELECT n, n FROM v',
    /is a view/,
  ],
  ['INSERT INTO other.o TABLE t', 'UPDATE other.o, t SET t.n = 0', /as a statement/],
  [
    'CREATE TABLE other.c (id INT, FOREIGN KEY (id) REFERENCES other.o (id) ON DELETE CASCADE)',
    'DELETE FROM other.o WHERE id = 1',
    /cascade/,
  ],
];

const MIXED = /it also involves the database other/;

/**
 * Scripts whose last statement must stop the follower (the program that applies the source's
 * binlog), each with the expected error.
 */
export const STOPPED: readonly (readonly [string, RegExp])[] = [
  ...INDIRECT.map(
    ([setup, write, error]) =>
      [`${T}; ${OUTSIDE}; ${setup}; ${AS_STATEMENT}; ${write}`, error] as const,
  ),
  [`${T}; RENAME TABLE t TO other.t`, MIXED],
  [`${OUTSIDE}; ALTER TABLE other.o RENAME o`, MIXED],
  [`${OUTSIDE}; CREATE TABLE t LIKE other.o`, MIXED],
  [`${T}; ${OUTSIDE}; ALTER TABLE other.o ADD FOREIGN KEY (n) REFERENCES app.t (id)`, MIXED],
  [`${OUTSIDE}; CREATE TABLE t (n INT, FOREIGN KEY (n) REFERENCES other.o (id))`, MIXED],
  [`${OUTSIDE}; ${PARTITIONED}; ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE other.o`, MIXED],
  ['CREATE EVENT other.e ON SCHEDULE EVERY 1 YEAR DO DO 1; ALTER EVENT other.e RENAME TO e', MIXED],
  [`${OUTSIDE}; CREATE VIEW v AS TABLE other.o`, /VIEW.*the cluster reports/],
  ['SET default_storage_engine = MyISAM; CREATE TABLE t (n INT)', /only InnoDB/],
  [`${T}; ALTER TABLE t ENGINE MEMORY`, /only InnoDB/],
  [`${T}; ALTER TABLE t DISCARD TABLESPACE`, /tablespace is not in the binary log/],
  [`${KEYLESS}; ALTER TABLE k ADD id INT AUTO_INCREMENT PRIMARY KEY`, /its own order/],
  [`${KEYLESS}; ALTER TABLE k ADD id INT; ALTER TABLE k CHANGE id x SERIAL`, /its own order/],
  [`${T}; ALTER TABLE t ADD c BIGINT DEFAULT (CONNECTION_ID())`, /other values/],
  [
    `${T}; SET binlog_format = STATEMENT; DELETE FROM t WHERE n = '20'`,
    /n = \.\.\.": it was logged as a statement/,
  ],
  [`${T}; SET binlog_format = STATEMENT; CREATE TABLE c AS TABLE t`, /logged as a statement/],
  [
    `${T}; SET binlog_format = STATEMENT; CREATE TEMPORARY TABLE t (n INT)`,
    /logged as a statement/,
  ],
  [`${ZONE}; CREATE TABLE t (ts TIMESTAMP DEFAULT '2001-01-01')`, /time zone \S+ is missing/],
  [
    `${ZONE}; CREATE TABLE t SELECT NOW() AS at; ALTER TABLE t MODIFY at TIMESTAMP`,
    /time zone \S+ is missing/,
  ],
  ['SET NAMES latin1; CREATE VIEW `ü` AS SELECT 1', /two character sets/],
  [`${T}; XA START 'x'; DELETE FROM t; XA END 'x'; XA COMMIT 'x' ONE PHASE`, /XA transaction/],
];
