package sql;

import com.sun.management.OperatingSystemMXBean;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

/**
 * Runs queries in an embedded cluster. A line of standard input has declarations, a query and the connector of its
 * sink, separated by tabs. The answer is what the sink prints, and a line with the CPU time in seconds. The argument
 * is the directory for checkpoints.
 */
public final class Main {
  private Main() {}

  public static void main(String[] args) throws Exception {
    var system = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    var local = Configuration.fromMap(Map.of(
        "rest.address", "localhost", "rest.bind-address", "localhost", "jobmanager.bind-host", "localhost",
        "taskmanager.host", "localhost", "taskmanager.bind-host", "localhost"));
    try (var cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
        .setConfiguration(local).setNumTaskManagers(1).setNumSlotsPerTaskManager(1).withRandomPorts().build())) {
      cluster.start();
      var in = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = in.readLine()) != null; ) {
        JobGraph job = plan(line.split("\t"), Path.of(args[0]));
        System.gc();
        Thread.sleep(500); // the compiler is still busy with the planner's code
        long before = system.getProcessCpuTime();
        cluster.executeJobBlocking(job);
        System.out.println((system.getProcessCpuTime() - before) / 1e9);
      }
    }
    System.exit(0);
  }

  private static JobGraph plan(String[] parts, Path state) {
    var env = StreamExecutionEnvironment.getExecutionEnvironment(Configuration.fromMap(Map.of(
        "parallelism.default", "1",
        "pipeline.object-reuse", "true",
        "restart-strategy.type", "none",
        "execution.checkpointing.interval", "1 s",
        "execution.checkpointing.dir", state.toUri().toString(),
        "table.local-time-zone", "UTC",
        "table.exec.mini-batch.enabled", "true",
        "table.exec.mini-batch.allow-latency", "1 s",
        "table.exec.mini-batch.size", "50000")));
    var tables = StreamTableEnvironment.create(env);
    int query = parts.length - 2;
    for (int i = 0; i < query; i++) {
      tables.executeSql(parts[i]);
    }
    var sink = TableDescriptor.forConnector(parts[query + 1]).build();
    tables.createStatementSet().addInsert(sink, tables.sqlQuery(parts[query])).attachAsDataStream();
    return env.getStreamGraph().getJobGraph();
  }
}
