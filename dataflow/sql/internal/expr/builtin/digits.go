package builtin

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var numberTemplates = table{"to_char(int4|int8|numeric|floats, text!) text": numberToChar}

// A numberTemplate is a template of to_char for numbers.
type numberTemplate struct {
	before, after   string
	whole, fraction string // of 9, 0 and, in the first, separators
	isBare          bool   // FM: without padding
	hasPlus         bool   // S
}

const numberLiteral = `((?:[ $%#:/()€£-]|"[^"\\]*")*)`

var numberForm = regexp.MustCompile(`^(FM|fm)?` + numberLiteral + `(FM|fm)?(S?)([09][09,G]*)(?:[.D]([09]+))?` +
	numberLiteral + `(FM|fm)?$`)

func (c *Site) numberTemplate(text string) numberTemplate {
	m := numberForm.FindStringSubmatch(text)
	if m == nil {
		fault.Refuse(c.At, fmt.Sprintf("the template %.40q for a number", text),
			`use one like FMS9,990.00, with "text" only around it`)
	}
	return numberTemplate{
		before: strings.ReplaceAll(m[2], `"`, ""), after: strings.ReplaceAll(m[7], `"`, ""),
		whole: strings.ReplaceAll(m[5], "G", ","), fraction: m[6],
		isBare: m[1]+m[3]+m[8] != "", hasPlus: m[4] != "",
	}
}

func numberToChar(c *Site, a, template value) value {
	t := cached(c, template.S, "", func() numberTemplate { return c.numberTemplate(template.S) })
	digits, isNegative := strings.CutPrefix(c.decimal(a, len(t.fraction)), "-")
	whole, fraction, _ := strings.Cut(digits, ".")
	if t.after != "" && len(fraction) < len(t.fraction) { // PostgreSQL ends its text at the first missing digit
		fault.Refuse(c.At, "to_char of a float with fewer digits than its template, and text after them",
			"cast it to numeric")
	}
	if width := t.width(); len(whole) > width {
		whole, fraction = strings.Repeat("#", width), strings.Repeat("#", len(fraction))
	}
	point := ""
	if fraction != "" || t.fraction != "" && whole[0] == '#' {
		point = "."
	}
	if t.isBare {
		kept := min(strings.LastIndexByte(t.fraction, '0')+1, len(fraction))
		fraction = fraction[:kept] + strings.TrimRight(fraction[kept:], "0")
	}
	if whole == "0" && fraction != "" {
		whole = ""
	}
	whole = t.group(whole)
	if isNegative {
		whole = "-" + whole
	} else if t.hasPlus {
		whole = "+" + whole
	}
	if !t.isBare {
		whole = strings.Repeat(" ", len(t.whole)+1-len(whole)) + whole
	}
	return row.TextOf(t.before + whole + point + fraction + t.after)
}

// decimal returns a number with some places; a float with no more than it has.
func (c *Site) decimal(a value, places int) string {
	if a.Kind.IsFloat() && !(math.Abs(a.Float()) <= math.MaxFloat64) || a.Kind == row.Numeric && a.IsSpecial() {
		fault.Refuse(c.At, "to_char of "+a.Literal(), "handle it with CASE")
	}
	if !a.Kind.IsFloat() {
		a.Kind = row.Numeric
		return row.Format(row.Round(a, places), nil)
	}
	precision := 15
	if a.Kind == row.Float4 {
		precision = 6
	}
	precision -= len(strconv.FormatFloat(math.Abs(a.Float()), 'f', 0, 64))
	return strconv.FormatFloat(a.Float(), 'f', min(places, max(precision, 0)), 64)
}

// width returns the number of digits before the point.
func (t numberTemplate) width() int { return len(t.whole) - strings.Count(t.whole, ",") }

// group adds the leading zeros and the separators to the digits before the point.
func (t numberTemplate) group(digits string) string {
	var b []byte
	next := len(digits) - t.width()
	for _, place := range []byte(t.whole) {
		switch {
		case place == ',':
			if b != nil {
				b = append(b, ',')
			}
			continue
		case next >= 0:
			b = append(b, digits[next])
		case place == '0' || b != nil:
			b = append(b, '0')
		}
		next++
	}
	return string(b)
}
