import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.time.Instant;
import java.util.concurrent.locks.LockSupport;
import org.flywaydb.core.Flyway;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.annotations.Generated;
import org.hibernate.annotations.UpdateTimestamp;
import org.hibernate.cfg.Configuration;
import org.hibernate.cfg.JdbcSettings;

public class App {
  @Entity(name = "Item")
  @Table(name = "items")
  public static class Item {
    @Id
    @GeneratedValue(strategy = GenerationType.IDENTITY)
    Long id;

    String name;
    int value = 1;
    @UpdateTimestamp Instant updatedAt;
    @Generated Instant storedAt;
  }

  static Item create(Session session, String name) {
    var item = new Item();
    item.name = name;
    session.persist(item);
    session.refresh(item);
    return item;
  }

  static Item update(Session session, long id) {
    var query = session.createSelectionQuery("from Item where id = :id", Item.class);
    var item = query.setParameter("id", id).setMaxResults(1).getSingleResult();
    item.value += 1;
    return item;
  }

  static Item handle(Session session, String worker, String verb, String argument) {
    if (verb.equals("update")) return update(session, Long.parseLong(argument));
    var item = create(session, argument);
    if (verb.equals("create")) return item;
    IO.println(worker + "\topen");
    LockSupport.parkNanos(Long.parseLong(System.getenv("HOLD_MS")) * 1_000_000);
    return update(session, item.id);
  }

  static void respond(SessionFactory factory, String worker, String verb, String argument) {
    try {
      var item = factory.fromTransaction(session -> handle(session, worker, verb, argument));
      IO.println(worker + "\tok\t" + item.id + "\t" + item.value);
    } catch (RuntimeException error) {
      IO.println(worker + "\terror\t" + error.toString().replaceAll("\\s+", " "));
    }
  }

  /** From the name of its JAR file. */
  static String versionOf(Class<?> type) {
    var path = type.getProtectionDomain().getCodeSource().getLocation().getPath();
    return path.replaceAll(".*-(\\d+(\\.\\d+)+).*\\.jar", "$1");
  }

  void main(String[] args) {
    if (args[0].equals("version")) {
      System.out.printf(
          "%s, HikariCP %s, Flyway %s, Connector/J %s",
          versionOf(Session.class),
          versionOf(HikariDataSource.class),
          versionOf(Flyway.class),
          versionOf(com.mysql.cj.jdbc.Driver.class));
      return;
    }
    try (var pool = new HikariDataSource()) {
      pool.setJdbcUrl(System.getenv("DATABASE_URL"));
      // As in Spring Boot, Flyway runs at every start and takes its lock on a pooled connection.
      Flyway.configure().dataSource(pool).load().migrate();
      if (args[0].equals("migrate")) return;
      var configuration = new Configuration().addAnnotatedClass(Item.class);
      configuration.getProperties().put(JdbcSettings.JAKARTA_NON_JTA_DATASOURCE, pool);
      var factory = configuration.buildSessionFactory();
      for (var line = IO.readln(); line != null; line = IO.readln()) {
        var fields = line.split("\t");
        new Thread(() -> respond(factory, fields[0], fields[1], fields[2])).start();
      }
    }
  }
}
