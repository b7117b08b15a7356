package env

import (
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"
	"weak"
)

// A Goroutine is the stack of one goroutine.
type Goroutine struct {
	ID, Parent string
	State      string // such as "running" or "sync.Mutex.Lock"
	Frames     []Frame
}

// A Frame is a call on a stack.
type Frame struct{ Function, Line string }

// GoroutineID returns the ID of the calling goroutine.
func GoroutineID() string {
	var b [32]byte
	id, _, _ := strings.Cut(strings.TrimPrefix(string(b[:runtime.Stack(b[:], false)]), "goroutine "), " ")
	return id
}

// ParseStack parses the text of one goroutine from [runtime.Stack]. It drops the arguments, which may be private.
func ParseStack(text string) (g Goroutine) {
	lines := strings.Split(text, "\n")
	id, state, _ := strings.Cut(strings.TrimPrefix(lines[0], "goroutine "), " [")
	state = state[:max(0, strings.IndexAny(state, ",]"))]
	g.ID, g.State = id, strings.TrimSuffix(state, " (durable)")
	for i := 2; i < len(lines); i++ {
		line, isLine := strings.CutPrefix(lines[i], "\t")
		if _, parent, ok := strings.Cut(lines[i-1], " in goroutine "); ok {
			g.Parent = parent
		} else if at := strings.LastIndex(lines[i-1], "("); isLine && at > 0 {
			line, _, _ = strings.Cut(line, " +0x")
			g.Frames = append(g.Frames, Frame{lines[i-1][:at], line})
		}
	}
	return g
}

// Calls reports whether the name of a function on the stack contains a text.
func (g Goroutine) Calls(function string) bool {
	for _, f := range g.Frames {
		if strings.Contains(f.Function, function) {
			return true
		}
	}
	return false
}

// UserLine returns the innermost line of the user's code in the step that is at work, such as "main.go:49, in
// main.score". That is a line of the main module or else of the library that the engine has called. It returns "" if
// there is none.
func (g Goroutine) UserLine() (line string) {
	for _, f := range g.Frames {
		text := fmt.Sprintf("%s, in %s", path.Base(f.Line), path.Base(f.Function))
		host, _, hasPath := strings.Cut(f.Function, "/")
		switch {
		case f.isIn("actors"): // further out is another step, which has only passed records on
			return line
		case f.isIn("dataflow") || f.isIn("cluster"):
			if line != "" {
				return line
			}
		case strings.HasPrefix(f.Function, "main.") || strings.HasPrefix(f.Function, mainModule()+"/") ||
			strings.HasPrefix(f.Function, mainModule()+"."):
			return text
		case hasPath && strings.Contains(host, "."): // not the standard library
			line = text
		}
	}
	return line
}

const module = "github.com/flyball-stream/flyball/"

// isIn reports whether a frame is in a directory of this module. Inlined generic code has the name of the user's
// function, so the file counts, too.
func (f Frame) isIn(dir string) bool {
	return !strings.Contains(f.Line, "_test.go:") &&
		(strings.HasPrefix(f.Function, module+dir) || strings.HasPrefix(f.Line, moduleDir()+dir+"/"))
}

var moduleDir = sync.OnceValue(func() string {
	_, file, _, _ := runtime.Caller(0)
	return strings.TrimSuffix(file, "actors/env/stacks.go")
})

var mainModule = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Path != "" {
		return info.Main.Path
	}
	return strings.TrimSuffix(module, "/")
})

// Stacks reads the stacks of all goroutines. That stops the process for some microseconds for each, so callers share a
// reading for up to two seconds. The zero value is ready to use, by any goroutine.
type Stacks struct {
	mu   sync.Mutex
	read time.Time
	all  weak.Pointer[[]Goroutine] // or each job would keep the stacks of all jobs
}

// Find returns the first goroutine that is wanted, or the zero value.
func (s *Stacks) Find(isWanted func(Goroutine) bool) Goroutine {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.all.Value()
	if all == nil || time.Since(s.read) > 2*time.Second {
		b := make([]byte, min(runtime.NumGoroutine()<<12+1<<16, 16<<20)) // further stacks are cut off
		all = new([]Goroutine)
		for text := range strings.SplitSeq(string(b[:runtime.Stack(b, true)]), "\n\n") {
			*all = append(*all, ParseStack(strings.Clone(text)))
		}
		s.read, s.all = time.Now(), weak.Make(all)
	}
	for _, g := range *all {
		if isWanted(g) {
			return g
		}
	}
	return Goroutine{}
}
