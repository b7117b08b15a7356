// Package sqldb writes streams and tables to MySQL, MariaDB and SQLite, exactly once. [Write] appends rows, and
// [WriteTable] keeps a table of the database equal to one of the flow.
//
// The package uses [database/sql], and your program imports the driver. It is tested with
// github.com/go-sql-driver/mysql and modernc.org/sqlite.
//
// # Rows
//
// Each exported field of a struct stands for the column whose name differs from its own only in case and underscores.
// The tag db:"NAME" names another column, and db:"-" leaves the field out. The fields of an embedded struct count as
// those of the outer one. Columns without a field get their defaults in a new row, and keep their values in an old one.
//
// A nil pointer, slice or map is NULL. A [database/sql/driver.Valuer] is written as its value, and an
// [encoding.TextMarshaler] as its text, unless it is an integer for a column of integers. Other structs, slices and
// maps become JSON. A time is written in UTC, or for a column of dates as the day in its own zone.
//
// The database may round numbers and times to the precision of their column, but never those of a key: a key that its
// column cannot hold exactly is refused. A string is a key for a DECIMAL only in the form with the column's scale,
// because "1.5" and "1.50" would be two keys of the flow.
//
// # New tables
//
// A column that the sink creates has the size of its field's type, such as SMALLINT for an int16 in MySQL. For a
// Valuer, the result of Value on its zero value selects the type. A type that is written as text and has a method
// Float64, such as [math/big.Int] or [encoding/json.Number], is a decimal. In MySQL, the strings of a key share the
// 3,072 bytes of its index.
//
// # Frozen processes
//
// If the flow's process freezes during a commit, MySQL ends its transaction after 30 seconds. SQLite stays locked until
// the process goes on or ends.
package sqldb
