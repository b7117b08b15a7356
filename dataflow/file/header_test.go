package file

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A sale has only optional columns, so a missing column is read as zero.
type sale struct {
	Shop   string  `csv:"shop,optional"`
	Amount float64 `csv:"amount,optional"`
}

// TestHeaders reads a table as people and spreadsheets save it.
func TestHeaders(t *testing.T) {
	dir := t.TempDir()
	want := []sale{{"Lund", 12.5}, {"Lyon", 1}}
	for name, text := range map[string]string{
		"clean":              "shop,amount\nLund,12.5\nLyon,1\n",
		"semicolons":         "shop;amount\nLund;12.5\nLyon;1\n",
		"decimal commas":     "shop;amount\nLund;12,5\nLyon;1\n",
		"tabs":               "shop\tamount\nLund\t12.5\nLyon\t1\n",
		"bars":               "shop|amount\nLund|12.5\nLyon|1\n",
		"spaces":             "shop, amount\nLund, 12.5\nLyon, 1\n",
		"spaces and quotes":  "\"shop\" , \"amount\"\n\"Lund\" , \"12.5\"\n\"Lyon\" ,1\n",
		"space after a name": "shop,amount \nLund,12.5\nLyon,1\n",
		"no-break space":     "shop,amount\u00a0\nLund,12.5\nLyon,1\n",
		"case":               "SHOP,Amount\nLund,12.5\nLyon,1\n",
		"quotes":             "\"shop\";\"amount\"\n\"Lund\";\"12.5\"\n\"Lyon\";\"1\"\n",
		"declared":           "sep=;\r\nshop;amount\r\nLund;12.5\r\nLyon;1\r\n",
		"declared rarely":    "sep=:\nshop:amount\nLund:12.5\nLyon:1\n",
		"empty rows":         ";\n;;\nshop;amount\n;\nLund;12,5\n\n ;\nLyon;1\n;\n;;;\n",
		"title":              "Sales of 2026;\nby shop;\n;\nshop;amount\nLund;12.5\nLyon;1\n",
		"trailing columns":   "shop,amount,,\nLund,12.5,,\nLyon,1\n",
		"alike":              "shop,AMOUNT,amount\nLund,x,12.5\nLyon,y,1\n",
		"trailing commas":    "shop,amount\nLund,12.5,\nLyon,1,,\n",
		"other columns":      "id;shop;note, if any;amount\n1;Lund;a,b;12.5\n2;Lyon;;1\n",
	} {
		for _, size := range []int64{1 << 30, 3} {
			s := csvSource[sale](t, put(t, filepath.Join(dir, "f.csv"), text))
			s.cfg.splitBytes = size
			got, err := readAll(t, s, 1)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s, splits of %d bytes: got %v, %v, want %v", name, size, got, err, want)
			}
		}
	}
}

// TestHeadersThatDoNotFit fails under any policy for bad lines. The error names the columns of the
// file.
func TestHeadersThatDoNotFit(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		text string
		opt  func(*config)
		want []string
	}{
		"none": {"store,total\nLund,12.5\n", nil,
			[]string{"line 1, byte 0", "no column shop, amount", `"store", "total"`, "file.NoHeader"}},
		"none below a title": {"Sales\nstore,total\n" + strings.Repeat("Lund,12.5\n", 99), nil,
			[]string{"line 1, byte 0", "no column shop, amount", `"Sales"`}},
		"a record has a name": {"Lund,1\nshop,2\n", nil, []string{"line 1", "no column shop, amount"}},
		"twice": {"shop,note,amount,amount\nLund,,1,2\n", nil,
			[]string{`column "amount" twice`, `"shop", "note", "amount", "amount"`}},
		"other separator": {"shop;amount\nLund;1\n", func(c *config) { c.csv.Comma = ',' },
			[]string{`"shop;amount"`, "file.Delimiter"}},
		"two separators": {"shop,x;amount\n", nil, []string{"may be separated by any of", "file.Delimiter"}},
		"not UTF-8":      {"gesch\xe4ft,betr\xe4ge\nLund,1\n", nil, []string{`"gesch\xe4ft"`, "file.Encoding"}},
	} {
		for _, size := range []int64{1 << 30, 12} {
			s := csvSource[sale](t, put(t, filepath.Join(dir, "f.csv"), c.text))
			s.cfg.splitBytes = size
			if c.opt != nil {
				c.opt(&s.cfg)
			}
			got, err := readAll(t, s, 1)
			for _, want := range append(c.want, "f.csv") {
				if err == nil || len(got) > 0 || !strings.Contains(err.Error(), want) {
					t.Errorf("%s, splits of %d bytes: got %v, %v, want an error with %q", name, size, got, err, want)
				}
			}
		}
	}
}

// TestDelimiterWins reads a header that would have more columns with another separator than the
// option's.
func TestDelimiterWins(t *testing.T) {
	type odd struct {
		Name string `csv:"shop;amount"`
	}
	s := csvSource[odd](t, put(t, filepath.Join(t.TempDir(), "f"), "sep=;\nshop;amount,x\nLund;1,2\n"))
	s.cfg.csv.Comma = ','
	if got, err := readAll(t, s, 1); err != nil || !slices.Equal(got, []odd{{"Lund;1"}}) {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestFollowedHeader fails at the first line of a growing file, because the next line may take
// days.
func TestFollowedHeader(t *testing.T) {
	s := csvSource[sale](t, put(t, filepath.Join(t.TempDir(), "f.csv"), "store,total\nLund,12.5\n"))
	s.cfg.follow = true
	splits, err := s.Splits(t.Context())
	if err != nil || len(splits) != 1 {
		t.Fatalf("got %d splits, %v, want 1", len(splits), err)
	}
	_, _, err = readSplit(t, s, splits[0], nil, 1)
	if err == nil || !strings.Contains(err.Error(), "no column shop, amount") {
		t.Errorf("got %v, want an error about the header", err)
	}
}

// TestWithoutHeader names the possible separator of a file without a header.
func TestWithoutHeader(t *testing.T) {
	dir := t.TempDir()
	for text, want := range map[string]string{
		"Lund;12.5\nLyon;1\n": "file.Delimiter(';')",
		"Lund\t12.5\n":        `file.Delimiter('\t')`,
		"Lund;12,5\nLyon;1\n": "may be separated by ',' or ';'",
		"Lund,x,12.5\n":       "3 columns, want 2",
	} {
		s := csvSource[sale](t, put(t, filepath.Join(dir, "f.csv"), text))
		s.cfg.csv.NoHeader = true
		good, bad := readAndRefuse(t, s)
		if len(good) > 0 || len(bad) == 0 || !strings.Contains(bad[0].Error, want) {
			t.Errorf("%q: got %v and %+v, want an error with %q", text, good, bad, want)
		}
	}
	s := csvSource[sale](t, put(t, filepath.Join(dir, "f.csv"), "a;b,1\nc,2\n"))
	s.cfg.csv.NoHeader = true
	if got, err := readAll(t, s, 1); err != nil || !slices.Equal(got, []sale{{"a;b", 1}, {"c", 2}}) {
		t.Errorf("got %v, %v, want the columns that commas separate", got, err)
	}
}

// TestEmptyTexts keeps rows without content if they may be records.
func TestEmptyTexts(t *testing.T) {
	type names struct{ A, B string }
	s := csvSource[names](t, put(t, filepath.Join(t.TempDir(), "f"), "a,b\n,\nx,\n\n"))
	if got, err := readAll(t, s, 1); err != nil || !slices.Equal(got, []names{{}, {"x", ""}}) {
		t.Errorf("got %q, %v", got, err)
	}
}
