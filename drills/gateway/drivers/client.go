// The go-sql-driver/mysql client, with prepared statements. session.ts describes its input and output.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

type client struct {
	// A sql.DB would retry on another connection. A sql.Conn does not.
	conn       *sql.Conn
	tx         *sql.Tx
	statements map[string]*sql.Stmt
}

func (c *client) prepared(query string) *sql.Stmt {
	if c.tx != nil {
		return must(c.tx.Prepare(query))
	}
	if c.statements[query] == nil {
		c.statements[query] = must(c.conn.PrepareContext(context.Background(), query))
	}
	return c.statements[query]
}

func parameters(fields []string) []any {
	values := make([]any, len(fields))
	for index, field := range fields {
		values[index] = field
		if number, err := strconv.ParseInt(field, 10, 64); err == nil {
			values[index] = number
		}
	}
	return values
}

func (c *client) execute(fields []string) (result int64) {
	switch fields[0] {
	case "begin":
		c.tx = must(c.conn.BeginTx(context.Background(), nil))
	case "commit":
		check(c.tx.Commit())
		c.tx = nil
	case "select":
		check(c.prepared(fields[1]).QueryRow(parameters(fields[2:])...).Scan(&result))
	case "insert":
		result = must(must(c.prepared(fields[1]).Exec(parameters(fields[2:])...)).LastInsertId())
	case "update":
		result = must(must(c.prepared(fields[1]).Exec(parameters(fields[2:])...)).RowsAffected())
	}
	return result
}

func main() {
	config := mysql.NewConfig()
	config.Net = "tcp"
	config.Addr = net.JoinHostPort(os.Getenv("DB_HOST"), os.Getenv("DB_PORT"))
	config.DBName = os.Getenv("DB_NAME")
	config.User = os.Getenv("DB_USER")
	config.Passwd = os.Getenv("DB_PASSWORD")
	db := sql.OpenDB(must(mysql.NewConnector(config)))
	c := client{conn: must(db.Conn(context.Background())), statements: map[string]*sql.Stmt{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		fmt.Println(c.execute(strings.Split(lines.Text(), "\t")))
	}
}
