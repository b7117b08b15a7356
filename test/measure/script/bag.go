package script

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fastjson"
)

// A Bag counts rows. Their numbers and times have one notation.
type Bag map[string]int

// Add adds a row. It may change values.
func (b Bag) Add(values []string, weight int) {
	for i, v := range values {
		if f, err := strconv.ParseFloat(v, 64); err == nil {
			values[i] = fmt.Sprint(f)
		} else if at, err := time.Parse(time.RFC3339, v); err == nil {
			values[i] = at.UTC().String()
		}
	}
	b[strings.Join(values, ", ")] += weight
}

// ReadRows calls add for each line of JSON in a directory. The lines may have a weight.
func ReadRows(dir string, add func(values []string, weight int)) error {
	paths, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	for _, path := range paths {
		text, errOfFile := os.ReadFile(path)
		var lines fastjson.Scanner
		for lines.InitBytes(text); lines.Next(); {
			values, weight := []string{}, 1
			lines.Value().GetObject().Visit(func(name []byte, v *fastjson.Value) {
				if text, err := v.StringBytes(); err == nil {
					values = append(values, string(text))
				} else if string(name) == "weight" {
					weight = v.GetInt()
				} else {
					values = append(values, v.String())
				}
			})
			add(values, weight)
		}
		err = errors.Join(err, errOfFile, lines.Error())
	}
	return err
}

// Check returns an error unless b has the rows of want, and there are some.
func (b Bag) Check(want Bag) error {
	if len(want) == 0 {
		return errors.New("there are no rows to compare")
	}
	for _, rows := range []Bag{b, want} {
		for row := range rows {
			if b[row] != want[row] {
				return fmt.Errorf("%d rows (%s), want %d", b[row], row, want[row])
			}
		}
	}
	return nil
}
