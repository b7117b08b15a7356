package measure

import (
	"fmt"
	"io"
	"strings"
)

// Column is a column of a table. It returns the text of the cell in a row.
type Column[Row any] struct {
	title string
	cell  func(Row) string
}

// NewColumn returns a column with a title.
func NewColumn[Row any](title string, cell func(Row) string) Column[Row] {
	return Column[Row]{title, cell}
}

// Show returns a column with the spread of some values in a row, multiplied by a factor and with some digits.
func Show[Row any](title string, values func(Row) []float64, by float64, digits int) Column[Row] {
	return NewColumn(title, func(r Row) string { return SpreadOf(values(r)).Cell(by, digits) })
}

// Table formats rows as a table in Markdown.
func Table[Row any](w io.Writer, columns []Column[Row], rows []Row) {
	var titles []string
	for _, c := range columns {
		titles = append(titles, c.title)
	}
	fmt.Fprintf(w, "| %s |\n|%s\n", strings.Join(titles, " | "), strings.Repeat("---|", len(columns)))
	for _, r := range rows {
		var cells []string
		for _, c := range columns {
			cells = append(cells, c.cell(r))
		}
		fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
	}
}

// ReadRows returns the rows of all Markdown tables in a text. A row has its cells by the titles of their columns.
func ReadRows(text string) (rows []map[string]string) {
	var titles []string
	for line := range strings.Lines(text) {
		cells := strings.Split(line, "|")
		switch {
		case cells[0] != "":
			titles = nil
		case titles == nil:
			titles = cells
		case !strings.HasPrefix(line, "|-"):
			row := map[string]string{}
			for i := range min(len(titles), len(cells)) {
				row[strings.TrimSpace(titles[i])] = strings.TrimSpace(cells[i])
			}
			rows = append(rows, row)
		}
	}
	return rows
}
