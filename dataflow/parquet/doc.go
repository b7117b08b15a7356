// Package parquet reads and writes Parquet files.
//
//   - [Read] is a source of the files in a directory, and [Write] is a sink, exactly once.
//   - [Format] is the format for other connectors: objects.Read and objects.Write for buckets, and
//     file.WriteFormat for directories.
//
// A value is converted exactly, or its record is refused: a source treats it as [dataflow.OnError] says, and a sink as
// [dataflow.OnRefused] says. A column whose type does not suit its field fails the flow.
//
// # Fields
//
// Records are structs. A field takes the column that its tag names, or the one with its own name, apart from case and
// underscores. Columns without a field are not read.
//
//	type Order struct {
//		ID     int64     `parquet:"order_id"`
//		Placed time.Time `parquet:"placed,millis"`
//		Total  string    `parquet:"total,decimal(12,2)"`
//		Coupon *string   `parquet:"coupon,optional"`
//		Items  []Item
//		Region string `parquet:"-"`
//	}
//
// Fields may be bools, numbers, strings, []byte, arrays of bytes, times, durations, types with a text form, and
// structs, slices and maps of these. A value that may be null is a pointer or a type such as sql.Null[T]. A nil slice,
// a nil map and the zero time are null, too. 0 and "" never are.
//
// The flags of a tag:
//
//   - optional: when reading, the column may be missing, and null becomes zero.
//   - millis, micros, nanos: the unit in which a time is written, and finer parts are cut off. Without a unit a time is
//     written in microseconds. A duration is an integer in the unit, which it needs for writing. When reading,
//     the unit that Arrow or Spark has noted in the file comes first.
//   - local: a time is written as the clocks of its own zone show it, without the zone. See [TimeZone] for reading.
//   - date: a time is written as the date in its own zone.
//   - decimal(PRECISION,SCALE): a string, a number or a type with a text form is written as a decimal.
//
// The file docs/connectors/parquet.md has a table of all conversions.
package parquet
