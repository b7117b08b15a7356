package nexmark;

import java.time.Duration;
import java.util.Set;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.FlatMapFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;

/** The jobs of the queries. They have the steps and keys of Flyball's queries, and are written for speed. */
final class Queries {
  static final long WINDOW = 10_000, SLIDE = 2_000; // milliseconds

  /** The queries that need watermarks. */
  private static final Set<String> TIMED = Set.of("q5", "q8", "asof", "within", "pattern");

  private Queries() {}

  static void add(String query, StreamExecutionEnvironment env, Events source) {
    boolean timed = TIMED.contains(query);
    WatermarkStrategy<Event> marks =
        timed ? WatermarkStrategy.forBoundedOutOfOrderness(Duration.ZERO) : WatermarkStrategy.noWatermarks();
    DataStream<Event> events = env.fromSource(source, marks, "events", local());
    DataStream<?> rows = switch (query) {
      case "q0" -> events.flatMap(new PassedBids()).returns(Queries.<PassedBids.Row>local());
      case "q5" -> HotItems.of(events);
      case "q8" -> NewSellers.of(events);
      case "q9" -> offers(events).connect(auctions(events)).flatMap(new WinningBids())
          .returns(Queries.<WinningBids.Row>local());
      case "q18" -> bids(events).keyBy(b -> new Pair(b.auction, b.bidder), new Serializers.Pairs().type())
          .flatMap(new LastBids()).returns(Queries.<Bid>local());
      case "q19" -> byAuction(bids(events)).flatMap(new HighestBids()).returns(Queries.<HighestBids.Row>local());
      case "q20" -> byAuction(bids(events)).connect(items(events)).flatMap(new Expanded())
          .returns(Queries.<Expanded.Row>local());
      case "asof" -> Verbs.asOf(events);
      case "within" -> Verbs.within(events);
      case "pattern" -> Verbs.pattern(events);
      default -> throw new IllegalArgumentException("there is no query " + query);
    };
    count(rows);
  }

  private static <T> void count(DataStream<T> rows) {
    rows.sinkTo(new CountingSink<>());
  }

  static <T> org.apache.flink.api.common.typeinfo.TypeInformation<T> local() {
    return new Serializers.Local<T>().type();
  }

  private static DataStream<Bid> bids(DataStream<Event> events) {
    return events.flatMap(new Bids()).returns(new Serializers.Bids().type());
  }

  private static KeyedStream<Bid, Long> offers(DataStream<Event> events) {
    return byAuction(events.flatMap(new Bids()).returns(new Serializers.Offers().type()));
  }

  private static KeyedStream<Bid, Long> byAuction(DataStream<Bid> bids) {
    return bids.keyBy(b -> b.auction, Types.LONG);
  }

  private static KeyedStream<Auction, Long> auctions(DataStream<Event> events) {
    return events.flatMap(new Auctions()).returns(new Serializers.Auctions().type()).keyBy(a -> a.id, Types.LONG);
  }

  private static KeyedStream<Auction, Long> items(DataStream<Event> events) {
    return events.flatMap(new Items()).returns(new Serializers.Auctions().type()).keyBy(a -> a.id, Types.LONG);
  }

  private static final class Bids implements FlatMapFunction<Event, Bid> {
    @Override
    public void flatMap(Event e, Collector<Bid> out) {
      if (e.kind == Event.BID) {
        out.collect(e.bid);
      }
    }
  }

  private static final class Auctions implements FlatMapFunction<Event, Auction> {
    @Override
    public void flatMap(Event e, Collector<Auction> out) {
      if (e.kind == Event.AUCTION) {
        out.collect(e.auction);
      }
    }
  }

  /** Selects auctions for q20. Those of other categories keep only their id and category. */
  private static final class Items implements FlatMapFunction<Event, Auction> {
    private static final byte[] NONE = {};

    @Override
    public void flatMap(Event e, Collector<Auction> out) {
      if (e.kind != Event.AUCTION) {
        return;
      }
      if (e.auction.category == Expanded.CATEGORY) {
        out.collect(e.auction);
        return;
      }
      Auction a = new Auction();
      a.id = e.auction.id;
      a.category = e.auction.category;
      a.name = a.description = a.extra = NONE;
      out.collect(a);
    }
  }
}
