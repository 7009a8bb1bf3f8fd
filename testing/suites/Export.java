import module java.sql;

/** Reads a query through a server-side cursor, and prints its size. Arguments: URL, query. */
void main(String[] args) throws SQLException {
  try (var connection = DriverManager.getConnection(args[0]);
      var statement = connection.prepareStatement(args[1])) {
    statement.setFetchSize(1000);
    long rows = 0;
    long bytes = 0;
    for (var result = statement.executeQuery(); result.next(); ) {
      if (result.getLong(1) != rows++) throw new IllegalStateException("Row " + rows + " is wrong");
      bytes += result.getBytes(2).length;
    }
    IO.println(rows + " rows, " + bytes + " bytes");
  }
}
