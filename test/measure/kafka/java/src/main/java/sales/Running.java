package sales;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** The job "running" of flow.go. It takes the brokers, both topics, a directory, and the interval in milliseconds. */
public final class Running {
  private Running() {}

  public static final class Balance {
    public String user;
    public long id, sales, cents;
  }

  public static void main(String[] args) throws Exception {
    String brokers = args[0], in = args[1], out = args[2];
    StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(
        2, Main.configure(Duration.ofMillis(Long.parseLong(args[4])), args[3]));
    SerializationSchema<Balance> key = b -> b.user.getBytes(StandardCharsets.UTF_8);
    env.fromSource(Main.source(brokers, in), WatermarkStrategy.noWatermarks(), in)
        .keyBy(s -> s.user)
        .map(new Add())
        .sinkTo(Main.sink(brokers, out, key));
    env.execute();
  }

  private static final class Add extends RichMapFunction<Main.Sale, Balance> {
    private transient ValueState<long[]> sums;

    public void open(OpenContext context) {
      sums = getRuntimeContext().getState(new ValueStateDescriptor<>("sums", long[].class));
    }

    public Balance map(Main.Sale s) throws Exception {
      long[] sum = sums.value();
      if (sum == null) {
        sum = new long[2];
      }
      Balance b = new Balance();
      b.id = s.id;
      b.user = s.user;
      b.sales = ++sum[0];
      b.cents = sum[1] += s.cents;
      sums.update(sum);
      return b;
    }
  }
}
