package decode

import (
	"reflect"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// FuzzText reads arrays and times as pgx writes them. No other text may cause a panic.
func FuzzText(f *testing.F) {
	for i, s := range []string{"", "NULL", `a"\,{`, `{"a\`, "[1:2]={{1},{2}}", " é ", "2026-01-02 03:04:05.6+00 BC"} {
		f.Add(s, int64(i-3)*40_000_000_123_456_789)
	}
	types, setArray := pgtype.NewMap(), setterOf(reflect.TypeFor[[][]*string](), pgtype.TextArrayOID)
	f.Fuzz(func(t *testing.T, s string, micros int64) {
		_, _ = parse[[][]*string](setArray, []byte(s))
		_, _ = parse[time.Time](setTime, []byte(s))
		_, _ = parse[[16]byte](setUUID, []byte(s))

		array := [][]*string{{&s, nil}, {new("x"), &s}}
		text, _ := types.Encode(pgtype.TextArrayOID, pgtype.TextFormatCode, array, nil)
		if got, err := parse[[][]*string](setArray, text); err != nil || !reflect.DeepEqual(got, array) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
		at := time.UnixMicro(micros).UTC()
		text, _ = types.Encode(pgtype.TimestampOID, pgtype.TextFormatCode, at, nil)
		if got, err := parse[time.Time](setTime, text); err != nil || !got.Equal(at) {
			t.Errorf("%s: got %v, %v, want %v", text, got, err, at)
		}
	})
}
