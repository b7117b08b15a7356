package measure

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestQuantile(t *testing.T) {
	v := []float64{5, 1, 4, 2, 3}
	for _, tt := range []struct{ q, want float64 }{{0, 1}, {0.2, 1}, {0.5, 3}, {0.81, 5}, {0.99, 5}, {1, 5}} {
		if got := Quantile(v, tt.q); got != tt.want {
			t.Errorf("quantile %v: got %v, want %v", tt.q, got, tt.want)
		}
	}
	if got := Quantile(nil, 0.5); got != 0 {
		t.Errorf("of nothing: got %v, want 0", got)
	}
	if got := SpreadOf(v); got != (Spread{3, 1, 5}) {
		t.Errorf("got %+v, want 3 between 1 and 5", got)
	}
	if got := Median([]float64{8, 1, 4, 2}); got != 3 {
		t.Errorf("median of four: got %v, want 3", got)
	}
}

func TestCell(t *testing.T) {
	for _, tt := range []struct {
		values []float64
		want   string
	}{{nil, "–"}, {[]float64{1500}, "1.5"}, {[]float64{3000, 1000, 2000}, "2.0 (1.0 – 3.0)"}} {
		if got := SpreadOf(tt.values).Cell(1e-3, 1); got != tt.want {
			t.Errorf("%v: got %q, want %q", tt.values, got, tt.want)
		}
	}
}

func TestRatiosAreOfNeighbours(t *testing.T) {
	got := Ratios([]float64{2, 9, 8}, []float64{1, 3, 0, 5})
	if len(got) != 2 || got[0] != 2 || got[1] != 3 {
		t.Errorf("got %v, want 2 and 3", got)
	}
}

// TestLatency has the quantiles of latencies from a millisecond to a second.
func TestLatency(t *testing.T) {
	l := NewLatency()
	if l.Rows() != 0 || l.Quantile(99) != 0 {
		t.Errorf("without rows: got %d, %v", l.Rows(), l.Quantile(99))
	}
	for i := range 1000 {
		l.Record(time.Duration(i+1) * time.Millisecond)
	}
	for _, percent := range []float64{1, 50, 99, 99.9, 100} {
		if got, want := l.Quantile(percent), percent*10; math.Abs(got-want) > want/1000+1e-3 {
			t.Errorf("%v %%: got %v ms, want %v", percent, got, want)
		}
	}
	l.Reset()
	l.Record(-time.Second)
	if got := l.Quantile(100); l.Rows() != 1 || got != 0.001 {
		t.Errorf("of one that came too early: got %v ms of %d rows, want the least", got, l.Rows())
	}
	l.Record(1000 * time.Hour)
	if got := l.Quantile(100); l.Rows() != 2 || math.Abs(got-7.2e6) > 7.2e3 {
		t.Errorf("of one beyond the longest: got %v ms of %d rows, want two hours", got, l.Rows())
	}
}

// TestDraw looks for the texts and the lines of pictures.
func TestDraw(t *testing.T) {
	dir := t.TempDir()
	picture := Picture{Title: "Speeds", Width: 400, Height: 300}
	dots := []Dot{{"fast", Spread{3, 2, 4}, Blue}, {"slow", Spread{1, 1, 1}, Red}}
	lines := []Line{
		{Name: "long", X: []float64{1, 2}, Y: []float64{3, 4}}, {Name: "short", X: []float64{1}, Y: []float64{3}},
	}
	for name, change := range map[string]func(*Picture){
		"dots":     func(p *Picture) { p.Dots, p.Level, p.Tilted = dots, 1, true },
		"plain":    func(p *Picture) { p.Dots = dots },
		"lines":    func(p *Picture) { p.Lines, p.Axis = lines, "seconds" },
		"no-lines": func(p *Picture) { p.Lines = lines[1:] },
	} {
		p := picture
		change(&p)
		if err := p.Draw(filepath.Join(dir, name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, words := range map[string][]string{
		"dots": {"Speeds", "fast", "slow"}, "plain": {"Speeds", "fast"}, "lines": {"Speeds", "seconds", "long"},
	} {
		svg, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Error(err)
		}
		for _, word := range words {
			if !strings.Contains(string(svg), word) {
				t.Errorf("%s lacks %q", name, word)
			}
		}
		if strings.Contains(string(svg), "short") {
			t.Errorf("%s has a line of one point", name)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "no-lines")); err == nil {
		t.Error("there is a picture of nothing")
	}
}
