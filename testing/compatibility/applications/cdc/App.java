import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.util.Properties;
import org.apache.kafka.connect.data.Struct;

/** Prints the token of each row of the snapshot and of the stream. It exits at the first error. */
public class App {
  void main(String[] args) {
    if (args.length > 0) {
      IO.println(io.debezium.connector.mysql.Module.version());
      return;
    }
    var settings = new Properties();
    settings.put("name", "compatibility");
    settings.put("topic.prefix", "compatibility");
    settings.put("connector.class", "io.debezium.connector.mysql.MySqlConnector");
    settings.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
    settings.put("schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory");
    settings.put("database.hostname", System.getenv("DB_HOST"));
    settings.put("database.port", System.getenv("DB_PORT"));
    settings.put("database.user", System.getenv("DB_USER"));
    settings.put("database.password", System.getenv("DB_PASSWORD"));
    settings.put("database.include.list", System.getenv("DB_NAME"));
    settings.put("database.server.id", "1");
    settings.put("include.schema.changes", "false");
    settings.put("errors.max.retries", "0");
    settings.put("connect.keep.alive", "false");
    DebeziumEngine.create(Connect.class)
        .using(settings)
        .using((_, message, _) -> {
          System.err.println(message);
          System.exit(1);
        })
        .notifying(event -> {
          var change = (Struct) event.value().value();
          IO.println(change.getStruct("after").getString("token"));
        })
        .build()
        .run();
  }
}
