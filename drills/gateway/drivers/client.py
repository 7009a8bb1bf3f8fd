"""The PyMySQL client, with the text protocol. session.ts describes its input and output."""

import os
import sys

import pymysql


def execute(connection: pymysql.Connection, verb: str, sql: str = "", *fields: str) -> int:
    if verb == "begin":
        connection.begin()
        return 0
    if verb == "commit":
        connection.commit()
        return 0
    values = [int(field) if field.isdigit() else field for field in fields]
    with connection.cursor() as cursor:
        cursor.execute(sql.replace("?", "%s"), values)
        if verb == "select":
            return int(cursor.fetchall()[0][0])
        return cursor.lastrowid if verb == "insert" else cursor.rowcount


def main() -> None:
    connection = pymysql.connect(
        host=os.environ["DB_HOST"],
        port=int(os.environ["DB_PORT"]),
        database=os.environ["DB_NAME"],
        user=os.environ["DB_USER"],
        password=os.environ["DB_PASSWORD"],
        autocommit=True,
    )
    for line in sys.stdin:
        print(execute(connection, *line.rstrip("\n").split("\t")), flush=True)


if __name__ == "__main__":
    main()
