// Package fault has the errors of scripts and of their expressions.
//
// The binder and compiled expressions are deeply recursive, and the latter run for each row. So they throw their errors
// as panics, which the packages' callers catch. No such panic leaves the module.
package fault

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Script is a text in SQL.
type Script struct{ File, Text string }

// At returns the position of a byte, as the nodes of the parser count them.
func (s *Script) At(offset int32) Pos {
	if offset < 0 {
		return Pos{}
	}
	return Pos{s, min(int(offset), len(s.Text))}
}

// A Pos is a place in a script. The zero value is an unknown place.
type Pos struct {
	Script *Script
	Offset int
}

// Position returns the file, the line and the column.
func (p Pos) Position() plan.Position {
	if p.Script == nil {
		return plan.Position{}
	}
	before, _ := p.line()
	file, line := p.Script.origin(p.Offset)
	return plan.Position{File: file, Line: line, Column: 1 + utf8.RuneCountInString(before)}
}

// line returns the parts of the line before the position and from it on.
func (p Pos) line() (before, after string) {
	before = p.Script.Text[:p.Offset]
	after, _, _ = strings.Cut(p.Script.Text[p.Offset:], "\n")
	return before[strings.LastIndexByte(before, '\n')+1:], strings.TrimRight(after, "\r")
}

// Excerpt returns two lines, each behind a line break: the source line, shortened if it is long, and a caret.
func (p Pos) Excerpt() string {
	if p.Script == nil {
		return ""
	}
	const most = 70
	b, a := p.line()
	before, after := []rune(strings.TrimLeft(b, " \t")), []rune(a)
	if len(before) > most {
		before = append([]rune("…"), before[len(before)-most:]...)
	}
	if len(after) > most {
		after = append(after[:most], '…')
	}
	line := strings.Map(func(r rune) rune { return max(r, ' ') }, string(before)+string(after))
	return "\n    " + line + "\n    " + strings.Repeat(" ", len(before)) + "^"
}

// An Error is a mistake in a script, or the failure of an expression for a row.
type Error struct {
	At Pos
	// Err has the cause and the remedy.
	Err error
	// IsRefusal says that PostgreSQL would accept the script, and Flyball does not support it.
	IsRefusal bool
	// IsSecret says that the line may have a password, so it is not shown.
	IsSecret bool
	// Columns has the IDs of the columns whose types the mistake involves.
	Columns []int
}

// Error returns the position and the cause.
func (e *Error) Error() string {
	if e.At.Script == nil {
		return e.Err.Error()
	}
	return fmt.Sprintf("%v: %v", e.At.Position(), e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Throw throws an error.
func Throw(at Pos, format string, args ...any) {
	panic(&Error{At: at, Err: fmt.Errorf(format, args...)})
}

// Refuse throws the error "what is not supported; remedy".
func Refuse(at Pos, what, remedy string) {
	panic(&Error{At: at, Err: fmt.Errorf("%s is not supported; %s", what, remedy), IsRefusal: true})
}

// Check throws err unless it is nil.
func Check(at Pos, err error) {
	if err == nil {
		return
	}
	e, ok := err.(*Error)
	if !ok {
		e = &Error{At: at, Err: err}
	}
	panic(e)
}

// Try calls f, and returns the error that it throws, or nil. Other panics pass.
func Try(f func()) (err *Error) {
	defer func() {
		if v := recover(); v != nil {
			if err, _ = v.(*Error); err == nil {
				panic(v)
			}
		}
	}()
	f()
	return nil
}
