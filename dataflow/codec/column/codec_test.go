package column_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/codec/column"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type (
	cents  int64
	label  string
	raw    []byte
	onOff  bool
	moment time.Time

	scalars struct {
		B   bool
		I8  int8
		I16 int16
		I32 int32
		I64 int64
		I   int
		U8  uint8
		U16 uint16
		U32 uint32
		U64 uint64
		U   uint
		F32 float32
		F64 float64
		C64 complex64
		C   complex128
		S   string
	}
	padded struct {
		A int8
		B int64
		C int8
		D struct{ E, F int16 }
		G int32
		_ int64
		H [3]uint16
	}
	named struct {
		C  cents
		L  label
		R  raw
		On onOff
		At moment
	}
	base struct {
		ID   int64
		name string
	}
	embedding struct {
		base
		*padded
		label
		time.Time
	}
	tree struct {
		Name string
		Kids []tree
		By   map[string]*tree
	}
	mixed struct {
		On     [3]bool
		Words  [2]string
		Tags   []string
		Counts map[string]int
		Next   *mixed
		IP     netip.Addr
		Body   []byte
		Zero   struct{}
		None   [0]string
		Fixed  [2]struct{ A, B float32 }
		Blank  [4]struct{ _ int }
	}
	cached struct {
		Key   string
		cache int64 `flyball:"-"`
		N     int64
		by    map[string]int `flyball:"-"`
	}
	onlyCache struct {
		cache [100]int64 `flyball:"-"`
	}
	blankOnly struct{ _ [9]int64 }
)

// kept checks that decoded values are the same as those of package codec.
func kept[T any](name string, values ...T) func(*testing.T) {
	return func(t *testing.T) {
		t.Run(name, func(t *testing.T) {
			rows, columns := rowCodec[T](t), columnCodec[T](t)
			for n := range len(values) + 1 {
				frame, err := columns.Append([]byte("before"), values[:n])
				if err != nil {
					t.Fatalf("Append: %v", err)
				}
				dirty := append([]T(nil), values...)
				got, rest, err := columns.Decode(append(frame[6:], "after"...), dirty)
				if err != nil || string(rest) != "after" || len(got) != n {
					t.Fatalf("Decode: %d values of %d, rest %q, %v", len(got), n, rest, err)
				}
				for i := range got {
					same(t, rows, &got[i], &values[i])
				}
			}
		})
	}
}

func same[T any](t *testing.T, rows codec.Codec[T], got, from *T) {
	t.Helper()
	text, err := rows.Append(nil, from)
	if err != nil {
		t.Fatal(err)
	}
	var want T
	if _, err = rows.Decode(text, &want); err != nil {
		t.Fatal(err)
	}
	again, err := rows.Append(nil, got)
	if err != nil || !bytes.Equal(text, again) {
		t.Errorf("got %+v, %v, want %+v", *got, err, want)
	}
	if !reflect.DeepEqual(*got, want) && reflect.DeepEqual(want, want) { // a NaN does not equal itself
		t.Errorf("got %#v, want %#v", *got, want)
	}
}

func TestValuesComeBackAsFromRows(t *testing.T) {
	long.Gate(t)
	nan, zero := math.NaN(), time.Time{}
	at := time.Date(2024, 7, 1, 12, 0, 0, 0, time.UTC)
	berlin := at.In(time.FixedZone("CEST", 7200))
	odd := at.Add(7).In(time.FixedZone("LMT", -17_762))
	far := time.Date(-290_000, 1, 1, 0, 0, 0, 999_999_999, time.FixedZone("", 1))
	text := strings.Repeat("long ", 100)
	for _, check := range []func(*testing.T){
		kept("ints", 0, 1, -1, math.MaxInt64, math.MinInt64),
		kept("bytes as numbers", byte(0), 1, 255),
		kept("bools", true, false, true),
		kept("floats", 0, math.Copysign(0, -1), math.Inf(1), nan, math.Float64frombits(0xfff8_0000_0000_0abc)),
		kept("float32", 0, float32(math.Inf(-1)), math.Float32frombits(0xffc0_0abc)),
		kept("complex", 0, complex(1, -2)),
		kept("strings", "", "a", "abc", "four", "seven..", "eight...", "sixteen chars...", "seventeen chars..",
			"\xff\x00", text, "", strings.Repeat(text, 200), "end"),
		kept("byte slices", nil, []byte{}, []byte{0}, []byte(text), nil, []byte("end")),
		kept("times", at, zero, at, at.Add(1)),
		kept("zones", at, berlin, odd, odd.Add(5), berlin, far, zero, at.In(time.FixedZone("Z", 0))),
		kept("scalars", scalars{}, scalars{true, -1, -2, -3, -4, -5, 1, 2, 3, 4, 5, 1.5, 2.5, 3i, 4i, "s"}),
		kept("padded", padded{}, padded{A: 1, B: 2, C: 3, D: struct{ E, F int16 }{4, 5}, G: 6,
			H: [3]uint16{7, 8, 9}}),
		kept("named", named{}, named{1, "l", raw{2}, true, moment(berlin)}),
		kept("embedding", embedding{}, embedding{base{1, "n"}, &padded{A: 2}, "l", odd}),
		kept("left out", cached{Key: "k", N: 1}, cached{N: 2}, cached{Key: "z"}),
		kept("a cache", cached{Key: "k", cache: 7, N: 1, by: map[string]int{"a": 1}}, cached{cache: 8}),
		kept("all left out", onlyCache{}, onlyCache{[100]int64{1, 2}}),
		kept("nothing", struct{}{}, struct{}{}),
		kept("nothing but blanks", blankOnly{}, blankOnly{}),
		kept("no elements", [0]string{}, [0]string{}),
		kept("arrays", [3]int32{1, 2, 3}, [3]int32{}),
		kept("trees", tree{}, tree{"a", []tree{{}, {Name: "b"}}, map[string]*tree{"c": {}, "d": nil}}),
		kept("mixed", mixed{}, mixed{On: [3]bool{true, false, true}, Words: [2]string{"a", ""}, Tags: []string{},
			Counts: map[string]int{"a": 1}, Next: &mixed{Body: []byte{1}}, IP: netip.MustParseAddr("::1"),
			Body: []byte{}, Fixed: [2]struct{ A, B float32 }{{1, 2}, {3, 4}}}),
		kept("maps", nil, map[string]int{}, map[string]int{"a": 1}),
		kept("pointers", nil, &padded{A: 1}),
		kept("addresses", netip.Addr{}, netip.MustParseAddr("1.2.3.4")),
		kept("flights", flights()...),
		kept("bids", bids()...),
	} {
		check(t)
	}
}

func TestRefusesWhatRowsRefuse(t *testing.T) {
	type hidden struct{ Notify chan int }
	_, want := codec.For[hidden]()
	if _, err := column.Of(reflect.TypeFor[hidden]()); err == nil || err.Error() != want.Error() {
		t.Errorf("got %v, want %v", err, want)
	}
	type open struct{ V any }
	if _, err := column.Of(reflect.TypeFor[open]()); err == nil || !strings.Contains(err.Error(), "open.V") {
		t.Errorf("got %v, want the path of the field", err)
	}
}

// cycle can be encoded unless its values form a cycle.
type cycle struct{ Next *cycle }

func TestErrorLeavesTheBuffer(t *testing.T) {
	type holder struct {
		Name string
		Ring *cycle
	}
	ring := &cycle{}
	ring.Next = ring
	dst := []byte("before")
	got, err := columnCodec[holder](t).Append(dst, []holder{{"a", nil}, {"b", ring}})
	if err == nil || !strings.Contains(err.Error(), "Ring") || string(got) != "before" {
		t.Errorf("got %q, %v", got, err)
	}
	if err := columnCodec[holder](t).Own([]holder{{"a", ring}}); err == nil {
		t.Error("a cycle was copied")
	}
}

// otherOrder returns the digest and a frame of a type with the same name as the order of
// [TestLayouts] and another layout.
func otherOrder(t *testing.T) (name string, digest uint64, frame []byte) {
	type order struct {
		ID    int32
		Cents int64
	}
	c := columnCodec[order](t)
	frame, _ = c.Append(nil, []order{{1, 2}})
	return reflect.TypeFor[order]().String(), c.Digest(), frame
}

func TestAnotherLayoutIsRefused(t *testing.T) {
	type order struct {
		ID    int64
		Cents int64
	}
	c := columnCodec[order](t)
	name, digest, frame := otherOrder(t)
	if name != reflect.TypeFor[order]().String() || digest == c.Digest() {
		t.Fatalf("%s: digest %x, want another than %x", name, digest, c.Digest())
	}
	_, _, err := c.Decode(frame, nil)
	if !errors.Is(err, column.ErrLayout) || !strings.Contains(err.Error(), "same build") {
		t.Errorf("got %v, want ErrLayout and what to do", err)
	}
	if again := columnCodec[order](t).Digest(); again != c.Digest() {
		t.Errorf("digest %x, then %x", c.Digest(), again)
	}
}

func TestDigestsTellLayoutsApart(t *testing.T) {
	seen := map[uint64]int{}
	for i, d := range []uint64{
		columnCodec[struct{ A, B int32 }](t).Digest(),
		columnCodec[struct{ B, A int32 }](t).Digest(),
		columnCodec[struct{ A, B uint32 }](t).Digest(),
		columnCodec[struct{ A int64 }](t).Digest(),
		columnCodec[struct{ A [2]int32 }](t).Digest(),
		columnCodec[struct{ A [2]struct{ B int32 } }](t).Digest(),
		columnCodec[struct{ A [2]struct{ C int32 } }](t).Digest(),
		columnCodec[struct{ A map[string]int }](t).Digest(),
		columnCodec[struct{ A map[string]uint }](t).Digest(),
		columnCodec[struct{ A *struct{ B int } }](t).Digest(),
		columnCodec[struct{ A *struct{ C int } }](t).Digest(),
		columnCodec[cents](t).Digest(),
		columnCodec[int64](t).Digest(),
		columnCodec[string](t).Digest(),
		columnCodec[[]byte](t).Digest(),
	} {
		if j, ok := seen[d]; ok {
			t.Errorf("types %d and %d have one digest", j, i)
		}
		seen[d] = i
	}
}

// damage calls f with a frame that is cut at each length, and with each byte changed.
func damage(frame []byte, f func(bad []byte)) {
	for n := range frame {
		f(frame[:n])
	}
	for i := range frame {
		bad := bytes.Clone(frame)
		for _, x := range []byte{1, 0x80, 0xff} {
			bad[i] = frame[i] ^ x
			f(bad)
		}
	}
}

func TestDamagedFramesAreErrorsOrValues(t *testing.T) {
	c := columnCodec[mixed](t)
	good, err := c.Append(nil, []mixed{{}, {Tags: []string{"a"}, Body: []byte{1}, Next: &mixed{}}})
	if err != nil {
		t.Fatal(err)
	}
	damage(good, func(bad []byte) {
		values, _, err := c.Decode(bad, nil)
		if err == nil && len(bad) < len(good) {
			t.Fatalf("%d bytes of %d were read: %v", len(bad), len(good), values)
		}
		if err != nil && !errors.Is(err, codec.ErrCorrupt) && !errors.Is(err, column.ErrLayout) {
			t.Fatalf("got %v, want ErrCorrupt", err)
		}
	})
}

func TestNoValueIsMadeOfWrongBits(t *testing.T) {
	refused := func(name string, decode func(frame []byte) error, frame []byte, at int, bits byte) {
		t.Helper()
		frame[len(frame)-at] = bits
		if err := decode(frame); !errors.Is(err, codec.ErrCorrupt) {
			t.Errorf("%s: got %v, want ErrCorrupt", name, err)
		}
	}
	bools, times := columnCodec[bool](t), columnCodec[time.Time](t)
	frame, _ := bools.Append(nil, []bool{true, false})
	refused("bool", func(b []byte) error { _, _, err := bools.Decode(b, nil); return err }, frame, 1, 2)
	frame, _ = times.Append(nil, []time.Time{time.Unix(0, 1)})
	refused("nanoseconds", func(b []byte) error { _, _, err := times.Decode(b, nil); return err }, frame, 1, 0xff)
	texts := columnCodec[string](t)
	frame, _ = texts.Append(nil, []string{"ab", "c"})
	refused("too short", func(b []byte) error { _, _, err := texts.Decode(b, nil); return err }, frame, 1, 0)
	refused("too long", func(b []byte) error { _, _, err := texts.Decode(b, nil); return err }, frame, 1, 2)
	refused("width", func(b []byte) error { _, _, err := texts.Decode(b, nil); return err }, frame, 3, 3)
}

// TestClaimsAreCheckedBeforeAllocation decodes headers that claim more data than the frame has.
func TestClaimsAreCheckedBeforeAllocation(t *testing.T) {
	c := columnCodec[flight](t)
	frame, _ := c.Append(nil, flights()[:4])
	for _, at := range []int{8, 12} {
		bad := bytes.Clone(frame)
		binary.LittleEndian.PutUint32(bad[at:], math.MaxUint32)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := c.Decode(bad, nil)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, codec.ErrCorrupt) {
			t.Errorf("offset %d: got %v, want ErrCorrupt", at, err)
		}
		if n := after.TotalAlloc - before.TotalAlloc; n > 1<<20 {
			t.Errorf("offset %d: %d bytes were allocated for a frame of %d", at, n, len(bad))
		}
	}
}

func TestByteSlicesDoNotTouch(t *testing.T) {
	c := columnCodec[[]byte](t)
	frame, _ := c.Append(nil, [][]byte{[]byte("ab"), []byte("cd")})
	got, _, err := c.Decode(frame, nil)
	if err != nil {
		t.Fatal(err)
	}
	got[0][1] = 'x'
	_ = append(got[0], "yyyy"...)
	frame[len(frame)-1] = 'z'
	if string(got[0]) != "ax" || string(got[1]) != "cd" {
		t.Errorf("got %q", got)
	}
}

// TestOneAllocationABatch checks the number of allocations for a batch when buffers are reused.
func TestOneAllocationABatch(t *testing.T) {
	oneAllocation(t, "flight", flights())
	oneAllocation(t, "five strings", fives())
	oneAllocation(t, "bid", bids())
	oneAllocation(t, "numbers", make([]padded, batch))
}

func oneAllocation[T any](t *testing.T, name string, values []T) {
	c := columnCodec[T](t)
	frame, err := c.Append(nil, values)
	if err != nil {
		t.Fatal(err)
	}
	scratch := make([]T, len(values))
	if n := testing.AllocsPerRun(50, func() { frame, _ = c.Append(frame[:0], values) }); n > 0 {
		t.Errorf("%s: Append allocates %v times a batch", name, n)
	}
	if n := testing.AllocsPerRun(50, func() { scratch, _, _ = c.Decode(frame, scratch) }); n > 1 {
		t.Errorf("%s: Decode allocates %v times a batch, want once", name, n)
	}
}
