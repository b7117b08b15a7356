package render

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/quick"
	"time"
	"unicode"
)

type (
	panicky int
	hidden  string
	node    struct{ next *node }
	account struct {
		name string
		pin  int `flyball:"Old,secret"`
	}
	// sorter changes itself when it is printed.
	sorter struct{ values []int }
)

func (panicky) String() string   { panic("no text") }
func (hidden) String() string    { return "hidden" }
func (n node) String() string    { return fmt.Sprint(n.next) }
func (a account) String() string { return fmt.Sprint(a.name, a.pin) }
func (s *sorter) String() string { s.values[0] = 0; return "changed" }

func TestValue(t *testing.T) {
	ring, list, table := &node{}, []any{nil}, map[string]any{}
	ring.next, list[0], table["self"] = ring, list, table
	link, _ := url.Parse("https://ann:pw@example.com/")
	for _, c := range []struct {
		v    any
		want string
	}{
		{nil, "null"},
		{struct {
			a, B int
			c    *time.Time
			_    int
			d    int `flyball:"-"`
		}{1, 2, new(time.Unix(0, 0).UTC()), 0, 3}, `{"a":1,"B":2,"c":"1970-01-01T00:00:00Z"}`},
		{[]float64{math.NaN(), math.Inf(-1), 0.1, 1e21}, `["NaN","-Inf",0.1,1e+21]`},
		{[]any{int64(73314510714175488), uint64(1 << 53), math.MinInt64},
			`["73314510714175488",9007199254740992,"-9223372036854775808"]`},
		{"a\xff\x1b[2J\u202e<b>\"\n😀", `"a\\xff\u001b[2J\u202e<b>\"\n😀"`},
		{[]any{[]byte("ab\x80"), [2]byte{1, 255}, 1 + 2i, func() {}}, `["ab\\x80","01ff","(1+2i)","(func)"]`},
		{map[[2]int]bool{{10, 1}: true, {9, 2}: false}, `{"[9,2]":false,"[10,1]":true}`},
		{struct{ p panicky }{7}, `{"p":7}`},
		{[]any{hidden("pw"), time.Minute, big.NewInt(5), errors.New("no"), link},
			`["hidden","1m0s","5","no","https://ann:xxxxx@example.com/"]`},
		{ring, `{"next":"…"}`},
		{list, `["…"]`},
		{table, `{"self":"…"}`},
		{struct{ v any }{map[int]*account{1: {"ann", 1234}}}, `{"v":{"1":{"name":"ann","pin":"***"}}}`},
		{&sorter{[]int{2, 1}}, `{"values":[2,1]}`},
		{&struct {
			mu    sync.Mutex
			cache map[int]int
		}{}, `"…"`},
	} {
		got := Value(reflect.ValueOf(c.v))
		if got.JSON != c.want || got.IsCut != strings.Contains(c.want, "…") ||
			got.IsMasked != strings.Contains(c.want, "***") {
			t.Errorf("%T: got %+v, want %s", c.v, got, c.want)
		}
	}
}

func TestLongStringLeavesRoom(t *testing.T) {
	got := Value(reflect.ValueOf(struct{ Body, ID string }{strings.Repeat("ä", 1<<20), "x1"}))
	if !got.IsCut || !strings.HasSuffix(got.JSON, `ä…","ID":"x1"}`) {
		t.Errorf("got %+v", got)
	}
}

// tree returns a random value, which may be deep and wide.
func tree(r *rand.Rand, size int) any {
	text := func() string {
		return strings.Repeat([]string{"a", "\xff", "\U000e0001", `"`}[r.IntN(4)], 1<<r.IntN(12))
	}
	if size == 0 {
		return []any{text(), -math.MaxFloat64, []byte(text()), make([]struct{}, 1<<r.IntN(40))}[r.IntN(4)]
	}
	n := 1 + r.IntN(3)*r.IntN(2)
	list, table := make([]any, n), map[any]any{}
	for i := range list {
		list[i] = tree(r, (size-1)/n)
		table[[]any{text(), [1]string{text()}}[r.IntN(2)]] = list[i]
	}
	return []any{list, table, &struct{ a, b any }{list[0], list[n-1]}}[r.IntN(3)]
}

func TestTextIsBoundedJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 1000 {
		got := Value(reflect.ValueOf(tree(r, i%100))).JSON
		if len(got) > Limit || !json.Valid([]byte(got)) ||
			strings.ContainsFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Fatalf("%d bytes: %s", len(got), got)
		}
	}
}

func TestPlainValuesAreAsInJSON(t *testing.T) {
	type plain struct {
		N int32
		F float64
		S string
		P *[2]bool
		M map[int8]uint16
	}
	err := quick.Check(func(v plain) bool {
		var back plain
		text := Value(reflect.ValueOf(v))
		return json.Unmarshal([]byte(text.JSON), &back) == nil && reflect.DeepEqual(v, back)
	}, &quick.Config{MaxCount: 200})
	if err != nil {
		t.Error(err)
	}
}
