package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

const (
	tablesPage = "test/measure/results/README.md"
	chartsDir  = "docs/background"
)

// publish writes the tables and charts of a section that is done. A quick survey writes to a copy of the page.
func (v survey) publish(s section) error {
	path, charts := tablesPage, chartsDir
	if v.quick {
		path, charts = v.path(filepath.Base(path)), v.path()
	}
	old, err := os.ReadFile(path)
	if err != nil && v.quick {
		old, err = os.ReadFile(tablesPage)
	}
	report, reportErr := os.ReadFile(v.path(s.name, cmp.Or(s.report, output)))
	if err := cmp.Or(err, reportErr); err != nil {
		return err
	}
	text, m := strings.TrimSpace(s.digest(string(report))), v.readMark(s.name)
	if measure.ReadRows(text) == nil {
		return errors.New("its output has no results")
	}

	const format = "%s\n\n`%s` (%.0f min; other processes used %.2f CPUs)\n\n<!-- commit %s on %s -->"
	text = fmt.Sprintf(format, text, m.Command, math.Ceil(m.Seconds/60), m.Others, m.Commit, m.Machine)
	page, err := splice(string(old), s.name, text)
	if err == nil {
		page, err = splice(page, "machine", origins(page))
	}
	if err != nil {
		return err
	}
	return cmp.Or(os.WriteFile(path, []byte(page), 0o666), v.draw(s.name, charts, parts(page)))
}

var (
	part   = regexp.MustCompile(`(?s)<!-- results:(\S+) -->(.*?)<!-- /results -->`)
	origin = regexp.MustCompile(`<!-- (commit .*) -->`)
)

// parts returns the text between each pair of markers, by name.
func parts(page string) map[string]string {
	all := map[string]string{}
	for _, found := range part.FindAllStringSubmatch(page, -1) {
		all[found[1]] = found[2]
	}
	return all
}

// splice replaces a part of the page.
func splice(page, name, text string) (string, error) {
	begin := "<!-- results:" + name + " -->"
	old, ok := parts(page)[name]
	if !ok || strings.Contains(old, "<!-- results:") {
		return "", fmt.Errorf("the page needs %s, and <!-- /results --> after it", begin)
	}
	return strings.Replace(page, begin+old, begin+"\n\n"+text+"\n\n", 1), nil
}

// origins says where the parts were measured. It asks the page, which may have parts from other checkouts.
func origins(page string) string {
	names, others := map[string][]string{}, ""
	for _, p := range part.FindAllStringSubmatch(page, -1) {
		if found := origin.FindStringSubmatch(p[2]); found != nil {
			names[found[1]] = append(names[found[1]], p[1])
		} else if p[1] != "machine" {
			others = "- The other tables name their commits and machines."
		}
	}
	text := ""
	for _, at := range slices.Sorted(maps.Keys(names)) {
		if len(names) == 1 && others == "" {
			return "All tables were measured at " + at + "."
		}
		text += fmt.Sprintf("- Measured at %s: %s.\n", at, strings.Join(names[at], ", "))
	}
	return strings.TrimSpace(text + others)
}

// draw writes the charts of a section. They show the figures that the page has.
func (v survey) draw(name, dir string, parts map[string]string) error {
	switch name {
	case "fresh":
		return errors.Join(copyFile(filepath.Join(dir, "fresh-p50.svg"), v.path(name, "fresh-p50.svg")),
			copyFile(filepath.Join(dir, "fresh-p99.svg"), v.path(name, "fresh-p99.svg")))
	case "flink":
		return flinkChart(parts[name]).Draw(filepath.Join(dir, "flink.svg"))
	case "tune":
		return copyFile(filepath.Join(dir, "tuning.svg"), v.path(name, "tuning.svg"))
	}
	return nil
}

func copyFile(to, from string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o666)
}

func flinkChart(table string) measure.Picture {
	p := measure.Picture{Title: "CPU time: Flyball ÷ Flink", Width: 1060, Height: 360, Level: 1}
	colors := map[string]measure.Color{"long": measure.Blue, "short": measure.Orange}
	for _, r := range measure.ReadRows(table) {
		if r["query"] != "generator" {
			p.Dots = append(p.Dots, dot(r["query"]+" "+r["trials"], r["ratio"], colors[r["trials"]]))
		}
	}
	place := func(d measure.Dot) int { return strings.Index(queries, strings.Fields(d.Label)[0]) }
	slices.SortStableFunc(p.Dots, func(a, b measure.Dot) int { return place(a) - place(b) })
	return p
}

// dot returns the dot for a cell with a spread, or with a single number.
func dot(label, cell string, c measure.Color) measure.Dot {
	d := measure.Dot{Label: label, Color: c}
	if _, err := fmt.Sscanf(cell, "%f (%f – %f)", &d.Mid, &d.Least, &d.Most); err != nil {
		d.Least, d.Most = d.Mid, d.Mid
	}
	return d
}
