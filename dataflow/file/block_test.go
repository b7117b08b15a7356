package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// transcribe reads a source in batches of random sizes, and sometimes resumes it. It returns all records, dead letters,
// offsets and errors as text. The batches depend only on the seed, as long as they are not full by their bytes.
func transcribe[T any](t *testing.T, s *sourceOf[T], clock operator.EventClock[T], seed uint64) (text []string) {
	t.Helper()
	splits, err := s.Splits(t.Context())
	if err != nil {
		return []string{err.Error()}
	}
	rng, pool := rand.New(rand.NewPCG(seed, 2)), operator.NewPool[T]()
	for _, split := range splits {
		for offset, err := []byte(nil), error(nil); err == nil; {
			var r *reader
			if r, err = s.open(t.Context(), split, offset); err != nil {
				return append(text, err.Error())
			}
			in := operator.NewIntake(clock, r.Origin)
			for resumes := false; err == nil && !resumes; resumes = rng.IntN(4) == 0 {
				f := &operator.Fetch{Batch: pool.Get(), Most: 1 + rng.IntN(100)}
				in.Begin(f)
				err = r.read(t.Context(), in)
				for i, v := range in.Values() {
					record, _ := json.Marshal(v)
					text = append(text, fmt.Sprintf("%s at %d", record, f.Batch.Stamps()[i]))
				}
				if f.Refused != nil {
					text = append(text, fmt.Sprintf("refused %+v at %d", f.Refused.Values, f.Refused.Times))
				}
				offset = r.Offset()
				text = append(text, fmt.Sprintf("offset %x behind %+v, error %v", offset, r.Origin(), err))
				f.Release()
			}
			r.Close()
		}
	}
	return text
}

// compareWithLines checks that the source of a text gives the same with blocks as without. It returns the number of
// records in blocks.
func compareWithLines[T any](
	t *testing.T, text string, seed uint64, source func(path string) *sourceOf[T], clock operator.EventClock[T],
) (inBlocks int) {
	t.Helper()
	path := put(t, filepath.Join(t.TempDir(), "f"), text)
	counting := func(step int) *sourceOf[T] {
		s := source(path)
		add := s.add.Line
		s.add.Line = func(in lines.Intake, d decoder, line []byte) (bool, error) {
			inBlocks += step
			return add(in, d, line)
		}
		return s
	}
	byBlocks, byLines := counting(-1), counting(1)
	byLines.add.Slots = nil

	got, want := transcribe(t, byBlocks, clock, seed), transcribe(t, byLines, clock, seed)
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("seed %d, entry %d:\nblocks %s\nlines  %s", seed, i, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("seed %d: %d entries with blocks, %d without", seed, len(got), len(want))
	}
	return inBlocks
}

type visit struct {
	Name  string    `json:"name"`
	At    time.Time `json:"at"`
	Count int16     `json:"count"`
	Note  string    `json:"note" csv:"note,optional"`
}

var visitClock = operator.EventClock[visit]{
	Required: true, Of: func(v *visit) operator.Timestamp { return operator.TimestampOf(v.At) },
}

// A dice draws the parts of a text.
type dice struct {
	*rand.Rand
	rarity int // one of so many choices is an odd one
}

func newDice(seed uint64) dice {
	return dice{rand.New(rand.NewPCG(seed, 1)), []int{30, 100, 300}[seed%3]}
}

func (d dice) pick(texts ...string) string { return texts[d.IntN(len(texts))] }

func (d dice) mostly(usual string, odd ...string) string {
	if d.IntN(d.rarity) == 0 {
		return d.pick(odd...)
	}
	return usual
}

// lines returns some hundred lines, of which a few are damaged. The last one may lack its end.
func (d dice) lines(first string, line func() string) string {
	end := d.pick("\n", "\r\n")
	b := []byte(d.pick("", byteOrderMark) + first + end)
	for range 300 {
		b = append(b, d.mostly(line(), "", " ", first, "# a,b,c,d", ",,,", ";;;", strings.Repeat("x", 5000))...)
		b = append(b, d.mostly(end, "\n", "\r\n", "\r\r\n", "\r")...)
		if d.IntN(d.rarity) == 0 {
			b[len(b)-1-d.IntN(min(len(b), 20))] = d.pick(`"`, `"`, ",", "\n", "\r", "\xff", `\`, " ", "\x00")[0]
		}
	}
	return string(b[:len(b)-d.IntN(3)])
}

// time returns a time, which may be invalid or too early for an event time.
func (d dice) time() string {
	usual := fmt.Sprintf("2026-01-02T03:04:%02dZ", d.IntN(60))
	return d.mostly(usual, "1500-01-01T00:00:00Z", "1600-01-01T00:00:00Z", "x")
}

// csv returns visits as CSV, and the options to read them.
func (d dice) csv() (string, plaintext.CSV) {
	comma, quote := d.pick(",", ",", ",", ",", ";", "\t", "§", ", "), d.pick("", `"`)
	o := plaintext.CSV{
		NoHeader: d.IntN(5) == 0, MultiLine: d.IntN(2) == 0, Quotes: plaintext.Quotes(d.IntN(4) % 3),
		Repeats: plaintext.Repeats(d.IntN(3)), Comment: d.pick("", "#"), Nulls: []string{"NA"}[:d.IntN(2)],
	}
	if o.NoHeader || comma == "§" {
		o.Comma = []rune(comma)[0]
	}
	if o.Quotes == plaintext.NoQuotes {
		quote = ""
	}
	odd := []string{
		"", "NA", " 1", "70000", "a" + comma + "b", `a""b`, `a"b`, `x"y"`, `a"b,"`, `"a"b,",`, "a\nb", "a\r\nb", "a\r",
	}
	column := func(text string) string {
		q := d.mostly(quote, "", `"`)
		return q + d.mostly(text, odd...) + q
	}
	return d.lines(strings.Join([]string{"name", "at", "count", "note"}, comma), func() string {
		row := []string{column(d.mostly(d.pick("a", "é"), "#1", "name")), column(d.time()),
			column(strconv.Itoa(d.IntN(999) - 99)), column(strings.Repeat("n", d.IntN(9)))}
		return strings.Join(row, comma) + d.mostly("", comma, comma+"x")
	}), o
}

// withLimits sometimes cuts the files of a source into splits, or sets a low limit for its lines.
func withLimits[T any](s *sourceOf[T], seed uint64) *sourceOf[T] {
	if seed%5 == 0 {
		s.cfg.splitBytes = 3000 + int64(seed)
	}
	if seed%7 == 0 {
		s.cfg.maxLine = 35 + int(seed)
	}
	return s
}

func TestBlocksOfCSVAreLikeLines(t *testing.T) {
	long.Gate(t)
	type texts struct{ Name, At, Count string } // the header could be such a record
	type single struct{ Note *string }
	var visits, others int
	for seed := range uint64(blockSeeds) {
		text, o := newDice(seed).csv()
		visits += compareWithLines(t, text, seed, drawnCSV[visit](t, o, seed), visitClock)
		if seed%2 == 0 {
			others += compareWithLines(t, text, seed, drawnCSV[texts](t, o, seed), operator.EventClock[texts]{})
			continue
		}
		d := newDice(seed)
		text = d.lines("note", func() string { return d.pick("a", `"b"`, `""`, "NA") })
		others += compareWithLines(t, text, seed, drawnCSV[single](t, o, seed), operator.EventClock[single]{})
	}
	if want := 20 * blockSeeds; visits < want || others < want {
		t.Errorf("only %d and %d records were in blocks, want %d", visits, others, want)
	}
}

const blockSeeds = 60

func drawnCSV[T any](t *testing.T, o plaintext.CSV, seed uint64) func(path string) *sourceOf[T] {
	return func(path string) *sourceOf[T] {
		s := csvSource[T](t, path)
		s.cfg.csv = o
		return withLimits(s, seed)
	}
}

func TestBlocksOfJSONAreLikeLines(t *testing.T) {
	inBlocks := 0
	for seed := range uint64(blockSeeds / 2) {
		d := newDice(seed)
		value := func(usual string) string { return d.mostly(usual, "null", `"\n"`, "[1]", "1e2", "70000", `"}"`) }
		text := d.lines(`{"at":"2026-01-02T03:04:05Z"}`, func() string {
			return fmt.Sprintf(`%s{"name":%s,"at":%q,%s:%s}%s`, d.mostly("", " ", "\t"), value(d.pick(`"a"`, `"é"`)),
				d.time(), d.mostly(`"count"`, `"Count"`, `"other"`), value(strconv.Itoa(d.IntN(99))),
				d.mostly("", " ", "{}"))
		})
		source := func(path string) *sourceOf[visit] { return withLimits(jsonSource[visit](path), seed) }
		inBlocks += compareWithLines(t, text, seed, source, visitClock)
	}
	if want := 20 * blockSeeds; inBlocks < want {
		t.Errorf("only %d records were in blocks, want %d", inBlocks, want)
	}
}

// TestBlocksWithOddLines has lines that look like records to a decoder that only counts their columns.
func TestBlocksWithOddLines(t *testing.T) {
	type sparse struct {
		Name string
		N    int `csv:"n,optional"`
	}
	for _, odd := range []string{",", " , ", `"a"x,",1` + "\n" + `b",2`} {
		plain := strings.Repeat("a,1\n", 20)
		o := plaintext.CSV{MultiLine: true, Quotes: plaintext.LazyQuotes}
		text := "name,n\n" + strings.Repeat(plain+odd+"\n", 10)
		compareWithLines(t, text, 1, drawnCSV[sparse](t, o, 1), operator.EventClock[sparse]{})
	}
}

// TestBordersOfBlocks moves quotes and line ends across the borders of vectors, blocks and reads.
func TestBordersOfBlocks(t *testing.T) {
	type note struct {
		ID   int
		Text string
	}
	for shift := range 70 {
		want := []note{{0, strings.Repeat("z", shift)}}
		for i := range 600 {
			want = append(want, note{i, "a,b"})
		}
		for i, text := range []string{"A\r\nB", `say "x"`, "", "1,2\n3,4"} {
			want[300+30*i].Text, want[400+i].Text = text, text
		}
		rows, objects := bytes.NewBufferString("id,text\r\n"), new(bytes.Buffer)
		for _, n := range want {
			fmt.Fprintf(rows, "%d,\"%s\"\r\n", n.ID, strings.ReplaceAll(n.Text, `"`, `""`))
			json.NewEncoder(objects).Encode(n)
		}
		rows.Truncate(rows.Len() - 2*(shift%2)) // the last line has no end
		objects.Truncate(objects.Len() - shift%2)

		dir := t.TempDir()
		s := csvSource[note](t, put(t, filepath.Join(dir, "csv"), rows.String()))
		s.cfg.csv.MultiLine = true
		for _, s := range []*sourceOf[note]{s, jsonSource[note](put(t, filepath.Join(dir, "json"), objects.String()))} {
			if got, err := readAll(t, s, len(want)+1); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s, shifted by %d: got %v, %v", s.path, shift, got, err)
			}
		}
	}
}

func TestBlocksKeepBatchesSmall(t *testing.T) {
	type large struct {
		Text string
		_    [1000]byte
	}
	for _, width := range []int{1, 2000} {
		text := "text\n" + strings.Repeat(strings.Repeat("x", width)+"\n", 200)
		s := csvSource[large](t, put(t, filepath.Join(t.TempDir(), "f"), text))
		splits, err := s.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Open(t.Context(), splits[0], nil)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		for pool := operator.NewPool[large](); err == nil; {
			b := pool.Get()
			_, err = dataflowtest.Fetch(t.Context(), r, b)
			if most := operator.BatchBytes + 1100 + width; b.Bytes() > most || err != nil && err != io.EOF {
				t.Fatalf("width %d: a batch has %d bytes, %v, want at most %d", width, b.Bytes(), err, most)
			}
		}
	}
}

// TestBlocksOfFollowedFile gets all whole lines while the file is silent within a line, and within its end.
func TestBlocksOfFollowedFile(t *testing.T) {
	rows, want := strings.Repeat("Bo,\"Lund\"\r\n", 100), slices.Repeat([]resident{{"Bo", "Lund"}}, 201)
	for cut := range len("Bo,\"Lund\"\r\n") {
		begin := "name,city\r\n" + rows + rows[:cut]
		s := followWith(csvWith[resident](t, begin))
		if got, bad, err := fetchUntilError(t, s); !errors.Is(err, errScript) || bad != nil || len(got) != 100 {
			t.Errorf("silent after %q: got %d records, %+v, %v", rows[:cut], len(got), bad, err)
		}
		s = followWith(csvWith[resident](t, begin), func() { appendTo(t, s.path, rows[cut:]+"Bo,Lund\r\n") })
		got, bad, err := fetchUntilError(t, s)
		if !errors.Is(err, errScript) || bad != nil || !slices.Equal(got, want) {
			t.Errorf("continued after %q: got %d records, %+v, %v", rows[:cut], len(got), bad, err)
		}
	}
}
