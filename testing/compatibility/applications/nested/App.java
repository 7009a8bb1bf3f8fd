import com.mysql.cj.MysqlConnection;
import com.mysql.cj.Query;
import com.mysql.cj.interceptors.QueryInterceptor;
import com.mysql.cj.log.Log;
import com.mysql.cj.protocol.Resultset;
import com.mysql.cj.protocol.ServerSession;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jooq.DSLContext;
import org.jooq.SQLDialect;
import org.jooq.impl.DSL;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Runs one transaction for each argument `FRAMEWORK:POINT`, on a connection of its own. Each waits
 * before the statement with the index POINT. When all do, it prints `paused` and reads a line. Then it
 * prints, for each, the outcome and the statements that the driver has sent, with tabs between them.
 */
public class App {
  static final CompletableFuture<Void> RESUMED = new CompletableFuture<>();

  interface Framework {
    void execute(String sql);

    void transaction(Consumer<Framework> body);
  }

  record Spring(SingleConnectionDataSource source) implements Framework {
    public void execute(String sql) {
      new JdbcTemplate(source).execute(sql);
    }

    public void transaction(Consumer<Framework> body) {
      var template = new TransactionTemplate(new DataSourceTransactionManager(source));
      template.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
      template.executeWithoutResult(_ -> body.accept(this));
    }
  }

  record Jooq(DSLContext context) implements Framework {
    public void execute(String sql) {
      context.execute(sql);
    }

    public void transaction(Consumer<Framework> body) {
      context.transaction(configuration -> body.accept(new Jooq(configuration.dsl())));
    }
  }

  static class Declined extends RuntimeException {}

  static class Worker extends Thread {
    final CompletableFuture<Void> paused = new CompletableFuture<>();
    final List<String> statements = new ArrayList<>();
    final Framework framework;
    final int id;
    final int point;
    String outcome = "unfinished";

    Worker(Framework framework, int id, int point) {
      this.framework = framework;
      this.id = id;
      this.point = point;
    }

    /** A rolled-back INSERT would leave a gap lock, on which the other workers would wait. */
    void append(Framework transaction, int step) {
      transaction.execute("UPDATE entry SET steps = CONCAT(steps, " + step + ") WHERE worker = " + id);
    }

    void work(Framework outer) {
      outer.execute("SELECT COUNT(*) FROM visit WHERE worker = " + id);
      append(outer, 1);
      outer.transaction(middle -> {
        append(middle, 2);
        middle.transaction(inner -> append(inner, 3));
      });
      try {
        outer.transaction(inner -> {
          append(inner, 4);
          throw new Declined();
        });
      } catch (Declined _) {
        append(outer, 5);
      }
      outer.transaction(inner -> append(inner, 6));
    }

    public void run() {
      try {
        framework.transaction(this::work);
        outcome = "ok";
      } catch (RuntimeException exception) {
        Throwable cause = exception;
        while (cause != null && !(cause instanceof SQLException)) cause = cause.getCause();
        outcome = cause instanceof SQLException sql ? "error " + sql.getErrorCode() : exception.getClass().getName();
      } finally {
        paused.complete(null);
      }
    }
  }

  /** It also sees the statements that a framework or the driver sends by itself. */
  public static class Pause implements QueryInterceptor {
    public <T extends Resultset> T preProcess(Supplier<String> sql, Query query) {
      if (Thread.currentThread() instanceof Worker worker) {
        if (worker.statements.size() == worker.point) {
          worker.paused.complete(null);
          RESUMED.join();
        }
        worker.statements.add(sql.get());
      }
      return null;
    }

    public <T extends Resultset> T postProcess(Supplier<String> sql, Query query, T result, ServerSession session) {
      return null;
    }

    public QueryInterceptor init(MysqlConnection connection, Properties properties, Log log) {
      return this;
    }

    public boolean executeTopLevelOnly() {
      return false;
    }

    public void destroy() {}
  }

  void main(String[] arguments) throws Exception {
    var properties = new Properties();
    properties.setProperty("queryInterceptors", Pause.class.getName());
    var workers = new ArrayList<Worker>();
    for (String argument : arguments) {
      String[] fields = argument.split(":");
      Connection connection = DriverManager.getConnection(System.getenv("DATABASE_URL"), properties);
      Framework framework = fields[0].equals("Spring")
          ? new Spring(new SingleConnectionDataSource(connection, true))
          : new Jooq(DSL.using(connection, SQLDialect.MYSQL));
      workers.add(new Worker(framework, workers.size(), Integer.parseInt(fields[1])));
    }
    for (Worker worker : workers) {
      worker.start();
      worker.paused.join();
    }
    IO.println("paused");
    IO.readln();
    RESUMED.complete(null);
    for (Worker worker : workers) {
      worker.join();
      IO.println(worker.outcome + "\t" + String.join("\t", worker.statements));
    }
  }
}
