package sales;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.JobManagerOptions;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.configuration.RestOptions;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.formats.json.JsonDeserializationSchema;
import org.apache.flink.formats.json.JsonSerializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;

/** The job "sales" of flow.go. It takes the brokers, both topics, a directory, and optionally a checkpoint. */
public final class Main {
  private Main() {}

  public static final class Sale {
    public long id, cents, at;
    public String user, page;
  }

  public static final class Total {
    public String user;
    public long start, sales, cents;
  }

  public static void main(String[] args) throws Exception {
    String brokers = args[0], in = args[1], out = args[2];
    Configuration c = configure(Duration.ofSeconds(1), args[3]);
    if (args.length > 4) {
      c.set(StateRecoveryOptions.SAVEPOINT_PATH, Path.of(args[4]).toUri().toString());
    }

    KafkaSource<Sale> source = source(brokers, in);
    SerializationSchema<Total> key = t -> t.user.getBytes(StandardCharsets.UTF_8);
    KafkaSink<Total> sink = sink(brokers, out, key);

    StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(2, c);
    env.fromSource(source, WatermarkStrategy.<Sale>forMonotonousTimestamps().withTimestampAssigner((s, t) -> s.at), in)
        .keyBy(s -> s.user)
        .window(TumblingEventTimeWindows.of(Duration.ofSeconds(1)))
        .aggregate(new Sum(), new Name())
        .sinkTo(sink);
    env.execute();
  }

  static Configuration configure(Duration interval, String dir) {
    Configuration c = new Configuration();
    c.set(RestOptions.BIND_ADDRESS, "localhost");
    c.set(JobManagerOptions.BIND_HOST, "localhost");
    c.set(TaskManagerOptions.BIND_HOST, "localhost");
    c.set(PipelineOptions.OBJECT_REUSE, true);
    c.set(RestartStrategyOptions.RESTART_STRATEGY, "none"); // a failure must end the measurement
    c.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, interval);
    c.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, Path.of(dir).toUri().toString());
    return c;
  }

  static KafkaSource<Sale> source(String brokers, String in) {
    return KafkaSource.<Sale>builder()
        .setBootstrapServers(brokers).setTopics(in).setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new JsonDeserializationSchema<>(Sale.class)).build();
  }

  static <T> KafkaSink<T> sink(String brokers, String out, SerializationSchema<T> key) {
    return KafkaSink.<T>builder()
        .setBootstrapServers(brokers).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix(out).setProperty("transaction.timeout.ms", "600000") // brokers refuse the default
        .setRecordSerializer(KafkaRecordSerializationSchema.<T>builder().setTopic(out)
            .setKeySerializationSchema(key).setValueSerializationSchema(new JsonSerializationSchema<T>()).build())
        .build();
  }

  private static final class Sum implements AggregateFunction<Sale, long[], long[]> {
    public long[] createAccumulator() {
      return new long[2];
    }

    public long[] add(Sale s, long[] sums) {
      sums[0]++;
      sums[1] += s.cents;
      return sums;
    }

    public long[] merge(long[] a, long[] b) {
      return new long[] {a[0] + b[0], a[1] + b[1]};
    }

    public long[] getResult(long[] sums) {
      return sums;
    }
  }

  private static final class Name implements WindowFunction<long[], Total, String, TimeWindow> {
    public void apply(String user, TimeWindow window, Iterable<long[]> all, Collector<Total> out) {
      long[] sums = all.iterator().next();
      Total t = new Total();
      t.user = user;
      t.start = window.getStart();
      t.sales = sums[0];
      t.cents = sums[1];
      out.collect(t);
    }
  }
}
