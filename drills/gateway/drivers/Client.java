// The Connector/J client, with server-side prepared statements. session.ts describes its input and
// output.
import module java.sql;

/** Without the second option, the driver may fall back to client-side statements. */
final String OPTIONS =
    "useServerPrepStmts=true&emulateUnsupportedPstmts=false&cachePrepStmts=true"
        + "&allowPublicKeyRetrieval=true";

void main() throws SQLException {
  var env = System.getenv();
  var url =
      "jdbc:mysql://%s:%s/%s?%s"
          .formatted(env.get("DB_HOST"), env.get("DB_PORT"), env.get("DB_NAME"), OPTIONS);
  var connection = DriverManager.getConnection(url, env.get("DB_USER"), env.get("DB_PASSWORD"));
  for (var line = IO.readln(); line != null; line = IO.readln()) {
    IO.println(execute(connection, line.split("\t")));
  }
}

long execute(Connection connection, String[] fields) throws SQLException {
  var verb = fields[0];
  if (verb.equals("begin")) {
    connection.setAutoCommit(false);
    return 0;
  }
  if (verb.equals("commit")) {
    connection.commit();
    connection.setAutoCommit(true);
    return 0;
  }
  try (var statement = connection.prepareStatement(fields[1], Statement.RETURN_GENERATED_KEYS)) {
    bind(statement, fields);
    if (verb.equals("select")) return firstValue(statement.executeQuery());
    var count = statement.executeUpdate();
    return verb.equals("insert") ? firstValue(statement.getGeneratedKeys()) : count;
  }
}

void bind(PreparedStatement statement, String[] fields) throws SQLException {
  for (var index = 2; index < fields.length; index++) {
    var field = fields[index];
    if (field.matches("\\d+")) statement.setLong(index - 1, Long.parseLong(field));
    else statement.setString(index - 1, field);
  }
}

long firstValue(ResultSet rows) throws SQLException {
  rows.next();
  return rows.getLong(1);
}
