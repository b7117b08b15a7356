package nexmark;

import java.io.IOException;
import java.time.Duration;
import org.apache.flink.api.common.functions.AbstractRichFunction;
import org.apache.flink.api.common.functions.FlatMapFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.cep.CEP;
import org.apache.flink.cep.nfa.aftermatch.AfterMatchSkipStrategy;
import org.apache.flink.cep.pattern.Pattern;
import org.apache.flink.cep.pattern.conditions.SimpleCondition;
import org.apache.flink.core.memory.DataInputView;
import org.apache.flink.core.memory.DataOutputView;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.functions.co.ProcessJoinFunction;
import org.apache.flink.table.data.GenericRowData;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.runtime.generated.GeneratedJoinCondition;
import org.apache.flink.table.runtime.generated.JoinCondition;
import org.apache.flink.table.runtime.operators.join.temporal.TemporalRowTimeJoinOperator;
import org.apache.flink.table.runtime.typeutils.InternalTypeInfo;
import org.apache.flink.table.types.logical.BigIntType;
import org.apache.flink.util.Collector;

/** The jobs that measure one of Flink's own operators. verbs.go has the same. */
final class Verbs {
  private static final Duration SPAN = Duration.ofSeconds(1);
  private static final long LOW = 10_000, HIGH = 1_000_000;

  private Verbs() {}

  /** The price of a bid, or the reserve of an auction. */
  record Amount(long auction, long value) {}

  private static final class Amounts extends Serializer<Amount> {
    @Override void write(Amount a, DataOutputView out) throws IOException {
      out.writeLong(a.auction);
      out.writeLong(a.value);
    }

    @Override Amount read(DataInputView in) throws IOException { return new Amount(in.readLong(), in.readLong()); }

    @Override public boolean isImmutableType() { return true; }
  }

  private static KeyedStream<Amount, Long> amounts(DataStream<Event> events, int kind) {
    FlatMapFunction<Event, Amount> select = (e, out) -> {
      if (e.kind == kind) {
        out.collect(
            kind == Event.BID ? new Amount(e.bid.auction, e.bid.price) : new Amount(e.auction.id, e.auction.reserve));
      }
    };
    return events.flatMap(select, new Amounts().type()).keyBy(Amount::auction, Types.LONG);
  }

  /** Runs the operator of SQL's FOR SYSTEM_TIME AS OF, without the planner. Rows have auction, value and time. */
  static DataStream<RowData> asOf(DataStream<Event> events) {
    InternalTypeInfo<RowData> row = InternalTypeInfo.ofFields(new BigIntType(), new BigIntType(), new BigIntType());
    final int time = 2;
    return rows(events, Event.BID, row).connect(rows(events, Event.AUCTION, row)).transform("join", Queries.local(),
        new TemporalRowTimeJoinOperator(row, row, new SameKey(), time, time, 0, 0, false));
  }

  private static KeyedStream<RowData, Long> rows(DataStream<Event> events, int kind, InternalTypeInfo<RowData> type) {
    FlatMapFunction<Event, RowData> select = (e, out) -> {
      if (e.kind == kind) {
        out.collect(kind == Event.BID
            ? GenericRowData.of(e.bid.auction, e.bid.price, e.time)
            : GenericRowData.of(e.auction.id, e.auction.reserve, e.time));
      }
    };
    return events.flatMap(select, type).keyBy(r -> r.getLong(0), Types.LONG);
  }

  /** The condition of a join that asks for nothing but equal keys. */
  private static final class SameKey extends GeneratedJoinCondition {
    SameKey() { super("", "", new Object[0]); }

    @Override public JoinCondition newInstance(ClassLoader loader) { return new Always(); }
  }

  private static final class Always extends AbstractRichFunction implements JoinCondition {
    @Override public boolean apply(RowData left, RowData right) { return true; }
  }

  static DataStream<Long> within(DataStream<Event> events) {
    return amounts(events, Event.AUCTION).intervalJoin(amounts(events, Event.BID)).between(Duration.ZERO, SPAN)
        .process(new Difference(), Types.LONG);
  }

  private static final class Difference extends ProcessJoinFunction<Amount, Amount, Long> {
    @Override
    public void processElement(Amount reserve, Amount bid, Context context, Collector<Long> out) {
      out.collect(bid.value - reserve.value);
    }
  }

  static DataStream<Long> pattern(DataStream<Event> events) {
    Pattern<Amount, Amount> rising = Pattern.<Amount>begin("low", AfterMatchSkipStrategy.skipPastLastEvent())
        .where(SimpleCondition.of(a -> a.value < LOW))
        .followedBy("middle").where(SimpleCondition.of(a -> LOW <= a.value && a.value < HIGH))
        .followedBy("high").where(SimpleCondition.of(a -> HIGH <= a.value))
        .within(SPAN);
    return CEP.pattern(amounts(events, Event.BID), rising)
        .select(m -> m.get("high").get(0).value - m.get("low").get(0).value, Types.LONG);
  }
}
