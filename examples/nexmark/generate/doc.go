// Package generate generates the events of the Nexmark benchmark: people, auctions and bids. Each
// event is a function of its number.
//
//   - A [Config] describes a stream. The zero Config is the benchmark's own stream.
//   - [Read] is the source of a flow. Its [Pace] sets the speed.
//   - A [Generator] generates the same events for a plain loop, or those of one split.
//
// This adds a stream of a million events, distributed over the splits of the source:
//
//	events := generate.Read(g, "events", 1_000_000, generate.Config{},
//		event.Timed(4*time.Second))
//
// # Guarantees
//
// The events equal those of Apache Beam (sdks/java/testing/nexmark, Generator) in every character,
// because each event is drawn from java.util.Random, seeded with its ID. Of every fifty events the
// first is a person, the next three are auctions and the others are bids. IDs, hot sellers,
// auctions and bidders, prices, strings and times are as in Beam.
//
// A stream is the same in every run and for any number of splits. Split i of n has the events i,
// i+n, i+2n, …, so event times advance equally in all splits. A split can continue from any offset.
//
// There are about 0.03 allocations per event: text is allocated in chunks of 4 KiB, people and
// auctions in groups of sixteen. An event that is kept keeps the memory of its chunk.
//
// # Differences from Beam
//
//   - There is one timeline. Beam has 100 generators by default, which repeat the same event times
//     with other IDs.
//   - Bids have a channel and a URL, as in the Flink version (nexmark/nexmark): half of the bids
//     come from four hot channels, the others from 10,000 channels. Nine in ten of these have a
//     channel_id in their URL. Channels are drawn after all values that Beam draws, and the table
//     of channels from new Random(0); in the Flink version they differ in every run.
//   - The time between events is exactly 1/Rate; Beam rounds it to microseconds. The rate is
//     constant.
//   - An event is late by multiples of an eighth of Delay in event time, depending on its number.
//     Beam delays events by the wall clock, at random.
//   - A price differs by one if Java's Math.pow and Go's math.Pow differ across a rounding limit:
//     about one in 10⁸.
//
// # Differences from the Flink version
//
//   - Events can be repeated: the random source of the Flink version has no seed.
//   - Bidders have the IDs of people. The Flink version adds the first person's ID twice, so
//     bidders start at 2000 and people at 1000.
//   - The text in the field extra is new for each event, as in Beam; the Flink version cuts it from
//     one string.
//
// # Sequences of similar events
//
// For neighbouring seeds, java.util.Random returns nearly the same first number. For a bid this
// number decides whether it is for a hot auction. So Beam's events come in long sequences: up to
// thousands with bids for hot auctions only, then as many without any. With a [Config.Seed] other
// than 0, IDs are scrambled before they become seeds. Then events are independent, as in the Flink
// version.
//
// # Not covered
//
// Package event has the records. Events have wall clock times only with [OnTime].
package generate
