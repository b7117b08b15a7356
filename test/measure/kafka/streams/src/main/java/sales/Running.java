package sales;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.FixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyProcessorContext;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** The job "running" of flow.go. It takes the brokers, both topics, a directory, and settings as NAME=VALUE. */
public final class Running {
  private Running() {}

  public record Sale(long id, String user, String page, long cents, long at) {}

  public record Balance(long id, String user, long sales, long cents) {}

  public static void main(String[] args) {
    String brokers = args[0], in = args[1], out = args[2];
    Properties p = new Properties();
    p.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, brokers);
    p.put(StreamsConfig.APPLICATION_ID_CONFIG, out);
    p.put(StreamsConfig.STATE_DIR_CONFIG, args[3]);
    p.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    p.put(StreamsConfig.NUM_STREAM_THREADS_CONFIG, 2);
    for (int i = 4; i < args.length; i++) {
      String[] setting = args[i].split("=", 2);
      p.put(setting[0], setting[1]);
    }

    StreamsBuilder job = new StreamsBuilder();
    job.addStateStore(
        Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("sums"), Serdes.String(), Serdes.ByteArray()));
    job.stream(in, Consumed.with(Serdes.String(), Serdes.ByteArray()))
        .processValues(Add::new, "sums")
        .to(out, Produced.with(Serdes.String(), Serdes.ByteArray()));

    KafkaStreams streams = new KafkaStreams(job.build(), p);
    streams.setUncaughtExceptionHandler(e -> { // a failure must end the measurement
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
      return null;
    });
    streams.start();
  }

  private static final class Add implements FixedKeyProcessor<String, byte[], byte[]> {
    private final ObjectMapper json = new ObjectMapper();
    private FixedKeyProcessorContext<String, byte[]> context;
    private KeyValueStore<String, byte[]> sums;

    public void init(FixedKeyProcessorContext<String, byte[]> context) {
      this.context = context;
      sums = context.getStateStore("sums");
    }

    public void process(FixedKeyRecord<String, byte[]> r) {
      try {
        Sale s = json.readValue(r.value(), Sale.class);
        byte[] stored = sums.get(r.key());
        ByteBuffer sum = ByteBuffer.wrap(stored == null ? new byte[16] : stored);
        Balance b = new Balance(s.id, s.user, sum.getLong() + 1, sum.getLong() + s.cents);
        sums.put(r.key(), ByteBuffer.allocate(16).putLong(b.sales).putLong(b.cents).array());
        context.forward(r.withValue(json.writeValueAsBytes(b)));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
