import { randomBytes } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';

/** Rows per INSERT. This gives statements of about 1 MB, like those of mysqldump. */
const ROWS = 1000;

function* statements(megabytes: number): Generator<string> {
  yield '/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE */;\nCREATE DATABASE large;\nUSE large;\n';
  yield 'CREATE TABLE item (id INT PRIMARY KEY, kind INT, body TEXT, KEY (kind));\n';
  for (let first = 1; first <= megabytes * ROWS; first += ROWS) {
    const rows = Array.from(
      { length: ROWS },
      (_, index) => `(${first + index},${index},'${randomBytes(738).toString('base64')}')`,
    );
    yield `INSERT INTO item VALUES ${rows.join(',')};\n`;
  }
  yield '/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;\n';
}

/** Writes a dump of the table `large.item`, with 1,000 incompressible rows for each megabyte. */
export const writeLargeDump = (file: string, megabytes: number): Promise<void> =>
  pipeline(statements(megabytes), createWriteStream(file));
