package postgres

import (
	"database/sql/driver"
	"errors"
	"reflect"
	"time"
)

// A KeyTime is a date or a timestamp in a key, which cannot have a [time.Time]. It counts the microseconds since the
// Unix epoch, as [time.Time.UnixMicro] does.
type KeyTime int64

// Time returns the time in UTC.
func (k KeyTime) Time() time.Time { return time.UnixMicro(int64(k)).UTC() }

// String returns the time in the format of RFC 3339.
func (k KeyTime) String() string { return k.Time().Format(time.RFC3339Nano) }

// Value implements [driver.Valuer].
func (k KeyTime) Value() (driver.Value, error) { return k.Time(), nil }

// Scan implements [database/sql.Scanner].
func (k *KeyTime) Scan(value any) error {
	t, ok := value.(time.Time)
	*k = KeyTime(t.UnixMicro())
	if !ok || !k.Time().Equal(t) {
		return errors.New("the value is no finite date or timestamp; a string holds any column")
	}
	return nil
}

var errTimeInKey = errors.New("the key has a time.Time, for which == compares locations; use postgres.KeyTime")

// hasTime reports whether the type of a key is a time, or has one in a field.
func hasTime(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if hasTime(f.Type) {
			return true
		}
	}
	return t == reflect.TypeFor[time.Time]()
}
