package measure

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/wcharczuk/go-chart/v2"
	"github.com/wcharczuk/go-chart/v2/drawing"

	"github.com/flyball-stream/flyball/test/measure/demo"
)

// Color is the color of a line or a dot. Lines without a color get different colors.
type Color = drawing.Color

// Colors of lines and dots.
var (
	Blue   = chart.ColorBlue
	Red    = chart.ColorRed
	Green  = chart.ColorGreen
	Orange = chart.ColorOrange
	Gray   = chart.ColorLightGray
)

// Picture shows spreads side by side, or lines. Sizes are in pixels.
type Picture struct {
	Title         string
	Width, Height int
	Left          int    // space for the legend of lines
	Axis          string // title of the horizontal axis
	Dots          []Dot
	Level         float64 // height of a horizontal line through the picture; 0 is none
	Tilted        bool    // tilt the labels of dots
	Lines         []Line
}

// Dot shows a spread: a dot for the median, and a line from the least to the most.
type Dot struct {
	Label string
	Spread
	Color Color
}

// Line is a line of a picture.
type Line struct {
	Name  string
	X, Y  []float64
	Color Color
	Width float64
}

// LineOf returns a line through values at 1, 2, 3 and so on.
func LineOf(name string, color Color, values []float64) Line {
	l := Line{Name: name, Y: values, Color: color, Width: 2}
	for i := range values {
		l.X = append(l.X, float64(i+1))
	}
	return l
}

// BarOf returns a bar for the median of some values. Its text is their spread, with some digits and a unit.
func BarOf(label string, values []float64, digits int, unit string) demo.Bar {
	s := SpreadOf(values)
	return demo.Bar{Label: label, Value: s.Mid, Text: strings.TrimSpace(s.Cell(1, digits) + " " + unit)}
}

// Draw writes a picture as SVG. It writes no file if there are no dots and no line with two points.
func (p Picture) Draw(path string) error {
	c := chart.Chart{
		Title: p.Title, Width: p.Width, Height: p.Height, XAxis: chart.XAxis{Name: p.Axis},
		Background: chart.Style{Padding: chart.Box{Top: 40, Left: p.Left}},
	}
	if len(p.Dots) > 0 {
		p.dots(&c)
	}
	var xs, ys []float64
	for _, l := range p.Lines {
		if len(l.X) > 1 {
			c.Series = append(c.Series, chart.ContinuousSeries{
				Name: l.Name, Style: chart.Style{StrokeColor: l.Color, StrokeWidth: l.Width},
				XValues: l.X, YValues: l.Y,
			})
			c.Elements = []chart.Renderable{chart.LegendLeft(&c)}
			xs, ys = append(xs, l.X...), append(ys, l.Y...)
		}
	}
	if len(c.Series) == 0 {
		return nil
	}
	if len(p.Dots) == 0 {
		c.XAxis.Ticks, c.YAxis.Ticks = ticks(xs), ticks(ys)
	}
	c.YAxisSecondary.Style.Hidden = true
	return save(path, c)
}

// ticks returns round numbers that enclose the values, or nil if these span no finite range.
func ticks(values []float64) (all []chart.Tick) {
	least, most := slices.Min(values), slices.Max(values)
	span := most - least
	if !(span > 0) || math.IsInf(span, 0) {
		return nil
	}
	exponent := int(math.Floor(math.Log10(span / 2)))
	step := math.Pow10(exponent)
	if span > 10*step {
		step *= 2
	}
	for i := int(math.Floor(least / step)); i <= int(math.Ceil(most/step)); i++ {
		at := float64(i) * step
		all = append(all, chart.Tick{Value: at, Label: fmt.Sprintf("%.*f", max(0, -exponent), at)})
	}
	return all
}

func (p Picture) dots(c *chart.Chart) {
	last, highest := float64(len(p.Dots))+0.5, p.Level
	c.XAxis.Ticks = []chart.Tick{{Value: 0.5}} // the axis ends at its outermost ticks
	for i, d := range p.Dots {
		at := float64(i + 1)
		c.Series = append(c.Series, chart.ContinuousSeries{
			Style:   chart.Style{StrokeColor: d.Color, StrokeWidth: 2},
			XValues: []float64{at, at}, YValues: []float64{d.Least, d.Most},
		}, chart.ContinuousSeries{
			Style:   chart.Style{StrokeWidth: chart.Disabled, DotWidth: 4, DotColor: d.Color},
			XValues: []float64{at}, YValues: []float64{d.Mid},
		})
		c.XAxis.Ticks = append(c.XAxis.Ticks, chart.Tick{Value: at, Label: d.Label})
		highest = max(highest, d.Most)
	}
	c.XAxis.Ticks = append(c.XAxis.Ticks, chart.Tick{Value: last})
	if p.Level > 0 {
		c.Series = append(c.Series, chart.ContinuousSeries{
			Style:   chart.Style{StrokeColor: chart.ColorAlternateGray, StrokeWidth: 1},
			XValues: []float64{0.5, last}, YValues: []float64{p.Level, p.Level},
		})
		step := p.Level / 4 * math.Ceil(highest/p.Level/2)
		for y := 0.0; y <= highest+step; y += step {
			c.YAxis.Ticks = append(c.YAxis.Ticks, chart.Tick{Value: y, Label: fmt.Sprintf("%.2f", y)})
		}
	}
	c.YAxis.Range = &chart.ContinuousRange{Max: highest * 1.1}
	if p.Tilted {
		c.XAxis.TickStyle = chart.Style{TextRotationDegrees: 25}
	}
}

func save(path string, c chart.Chart) error {
	f, err := os.Create(path)
	if err != nil {
		return fmt.Errorf("draw: %w", err)
	}
	defer f.Close()
	if err := c.Render(chart.SVG, f); err != nil {
		return fmt.Errorf("draw %s: %w", path, err)
	}
	return f.Close()
}
