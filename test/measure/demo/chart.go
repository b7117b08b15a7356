package demo

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// A Bar is a value with a label before it and a text after it.
type Bar struct {
	Label string
	Value float64
	Text  string
}

// barWidth is the length of the longest bar, in columns.
const barWidth = 40

// Bars draws bars on one scale, which begins at 0.
func (s *Show) Bars(title string, bars ...Bar) {
	labelWidth, most := 0, 0.0
	for _, b := range bars {
		labelWidth, most = max(labelWidth, utf8.RuneCountInString(b.Label)), max(most, b.Value)
	}
	fmt.Fprintf(s.out, "\n%s\n", title)
	for _, b := range bars {
		bar := strings.Repeat("█", scale(b.Value, most, barWidth))
		fmt.Fprintf(s.out, "  %-*s  %-*s  %s\n", labelWidth, b.Label, barWidth, bar, b.Text)
	}
}

// A Line has values at equal distances in time.
type Line struct {
	Label  string
	Values []float64
	// Marks, if not nil, tells for each value whether to draw a mark below it.
	Marks []bool
}

// The size of a line in the terminal.
const lineHeight, lineWidth = 4, 72

// blocks fill a cell from the bottom, in eighths.
var blocks = []rune(" ▁▂▃▄▅▆▇█")

// Lines draws lines below each other, on the same scales. The function text formats the top of the vertical scale,
// which begins at 0. If values share a column, it shows the highest.
func (s *Show) Lines(title string, text func(float64) string, lines ...Line) {
	longest, most := 0, 0.0
	for _, l := range lines {
		longest, most = max(longest, len(l.Values)), slices.Max(append([]float64{most}, l.Values...))
	}
	perColumn := max(1, (longest+lineWidth-1)/lineWidth)
	top := text(most)
	margin := strings.Repeat(" ", utf8.RuneCountInString(top))

	fmt.Fprintf(s.out, "\n%s\n", title)
	for _, l := range lines {
		fmt.Fprintf(s.out, "  %s  %s\n", margin, l.Label)
		for row := lineHeight - 1; row >= 0; row-- {
			axis := margin + " │"
			if row == lineHeight-1 {
				axis = top + " ┤"
			}
			var cells []rune
			for column := range slices.Chunk(l.Values, perColumn) {
				eighths := scale(slices.Max(column), most, 8*lineHeight) - 8*row
				cells = append(cells, blocks[min(max(eighths, 0), 8)])
			}
			fmt.Fprintf(s.out, "  %s%s\n", axis, strings.TrimRight(string(cells), " "))
		}
		fmt.Fprintf(s.out, "  %s └%s\n", margin, l.baseline(perColumn))
	}
}

// baseline returns the horizontal axis with the marks.
func (l Line) baseline(perColumn int) string {
	cells := slices.Repeat([]rune("─"), (len(l.Values)+perColumn-1)/perColumn)
	for i, isMarked := range l.Marks {
		if isMarked {
			cells[i/perColumn] = '▲'
		}
	}
	return string(cells)
}

// scale returns the units of a value on a scale from 0 to most. A value above 0 has at least one.
func scale(value, most float64, units int) int {
	if value <= 0 {
		return 0
	}
	return max(1, int(math.Round(value/most*float64(units))))
}
