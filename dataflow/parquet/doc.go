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
// The file docs/connectors/parquet.md has a table of conversions. In addition:
//
//   - A [16]byte called UUID is written as a UUID. Floats also read FLOAT16.
//   - A decimal has up to 38 digits. A value that would need rounding is refused.
//   - A MAP can be read as a slice of struct{ Key K; Value V }. A key that a map has twice is refused.
//   - A column without values fits any field that may be null: pandas writes one that has only NaN as DOUBLE.
//
// # Times and durations
//
// The unit nanos covers the years 1678 to 2261. Dates and INT96 are always read in UTC.
//
// Parquet has no type for durations, so Arrow and Spark name the unit in the footer. Files with different units may
// share a directory. A field that is a number gets the integer as it is. Written files name the unit in
// ARROW:schema: pyarrow, pandas and Polars read durations, and DuckDB reads BIGINT.
//
// Spark's old calendar is Julian before 15 October 1582. Spark uses it in the rebase mode LEGACY, and always did
// before version 3.0, or 3.1 for INT96. If the footer shows that calendar:
//
//   - Dates, and times written in UTC, get the date that Spark shows. A 29 February that only the Julian calendar
//     has is refused.
//   - Times written in another zone are refused before 1900, because Spark has shifted them by its own table of
//     zones.
//   - Times in a file that names no zone are refused before 15 October 1582.
//
// # Pages and row groups
//
// The source reads pages of both versions, and verifies checksums. The sink writes pages of version 1, with
// checksums, and a dictionary for strings that repeat. A row group has up to 16 MiB before compression, and less
// under a memory goal. It has statistics, but no page indexes or Bloom filters.
package parquet
