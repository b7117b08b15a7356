package jsonline

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

type Inner struct {
	Ratio float32 `json:"ratio"`
	Count uint16
	Plain bool `json:"plain"`
}

type record struct {
	Start  time.Time `json:"start"`
	Name   string    `json:"name"`
	hidden int
	Inner
	Skipped chan int `json:"-"`
	Sum     int64    `json:"delay_sum"`
	Mean    float64  `json:"mean"`
	Level   level
}

type level int8

// TestAppend compares records with encoding/json, which writes all that Append refuses.
func TestAppend(t *testing.T) {
	long.Gate(t)
	e := For(reflect.TypeFor[record]())
	if e == nil {
		t.Fatal("the type has no encoder")
	}
	r := rand.New(rand.NewPCG(1, 2))
	accepted, refused := 0, 0
	for range 200_000 {
		v := randomRecord(r)
		got, ok := e.Append(nil, &v)
		if !ok {
			refused++
			continue
		}
		accepted++
		if want, err := marshal(&v); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%+v:\ngot  %s\nwant %s, error %v", v, got, want, err)
		}
	}
	if accepted < 20_000 || refused < 20_000 {
		t.Errorf("accepted %d and refused %d records, want many of both", accepted, refused)
	}
}

// TestRepeatedTimes encodes the same instant again, in the same zone and in another, and after a refusal.
func TestRepeatedTimes(t *testing.T) {
	e, at := For(reflect.TypeFor[record]()), time.Unix(1e9, 0).UTC()
	far, east := at.AddDate(9000, 0, 0), at.In(time.FixedZone("", 3600))
	for _, start := range []time.Time{{}, at, at, east, at, far, far, at} {
		got, ok := e.Append(nil, &record{Start: start})
		if want, err := marshal(&record{Start: start}); ok != (err == nil) || ok && !bytes.Equal(got, want) {
			t.Errorf("%v: got %s, %v, want %s, %v", start, got, ok, want, err)
		}
	}
}

// marshal encodes a value as Append must.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte{'\n'}), err
}

// randomRecord draws ordinary values, and now and then an odd one.
func randomRecord(r *rand.Rand) record {
	odd := func(n int) bool { return r.IntN(n) == 0 }
	v := record{
		Start: time.Unix(r.Int64N(4e9), 0).UTC(), Name: "LAS <&>", hidden: 1, Sum: r.Int64() >> r.IntN(64),
		Mean: math.Trunc(r.NormFloat64()*1e4) / 8, Level: level(r.Uint32()),
		Inner: Inner{Ratio: float32(r.NormFloat64()), Count: uint16(r.Uint32()), Plain: odd(2)},
	}
	if odd(4) {
		v.Start = time.Unix(r.Int64()>>r.IntN(64), r.Int64N(1e9)).In(time.FixedZone("", r.IntN(400_000)-200_000))
	}
	if odd(3) {
		v.Mean = math.Float64frombits(r.Uint64())
		v.Ratio = math.Float32frombits(r.Uint32())
	}
	if odd(3) {
		name := []rune("aé\u2028\U0001f600\x7f\"\\\n\t<\ufffd \u00a0")
		text := []byte(string(name[r.IntN(len(name)):]))
		v.Name = string(text[r.IntN(len(text)) : len(text)-r.IntN(2)])
	}
	return v
}

type outer struct {
	Inner
	Count int // hides Inner.Count
}

type marshaler struct{ A int }

func (*marshaler) MarshalJSON() ([]byte, error) { return []byte(`"own"`), nil }

type embedsMarshaler struct {
	marshaler
	B int
}

// TestFor checks which types have no encoder.
func TestFor(t *testing.T) {
	refuses[int](t)
	refuses[struct{}](t)
	refuses[time.Time](t)
	refuses[outer](t)
	refuses[marshaler](t)
	refuses[embedsMarshaler](t)
	refuses[struct{ *Inner }](t)
	refuses[struct{ marshaler }](t)
	refuses[struct{ A marshaler }](t)
	refuses[struct{ A json.Number }](t)
	refuses[struct{ A []int }](t)
	refuses[struct{ A any }](t)
	refuses[struct{ A *int }](t)
	refuses[struct{ Ä int }](t)
	refuses[struct {
		A int `json:"a,omitempty"`
	}](t)
	refuses[struct {
		A int `json:"a,string"`
	}](t)
	refuses[struct {
		A time.Time `json:",omitzero"`
	}](t)
	refuses[struct {
		Inner `json:"inner"`
	}](t)
}

func refuses[T any](t *testing.T) {
	t.Helper()
	if For(reflect.TypeFor[T]()) != nil {
		t.Errorf("%T has an encoder", *new(T))
	}
}

// BenchmarkAppend compares the encoder with encoding/json.
func BenchmarkAppend(b *testing.B) {
	v := record{Start: time.Unix(1e9, 0).UTC(), Name: "LAS", Sum: 92, Mean: 13.5}
	b.Run("jsonline", func(b *testing.B) {
		e, line := For(reflect.TypeFor[record]()), []byte(nil)
		for b.Loop() {
			line, _ = e.Append(line[:0], &v)
		}
	})
	b.Run("encoding-json", func(b *testing.B) {
		var line bytes.Buffer
		e := json.NewEncoder(&line)
		e.SetEscapeHTML(false)
		for b.Loop() {
			line.Reset()
			if err := e.Encode(&v); err != nil {
				b.Fatal(err)
			}
		}
	})
}
