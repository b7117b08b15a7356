package crash

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/actors/env"
)

// Do calls f so that a crash in it, or in a goroutine that descends from it, names a job. The actors of a job give
// themselves the same label.
func Do(job string, f func()) {
	pprof.Do(context.Background(), pprof.Labels("job", job), func(context.Context) { f() })
}

// Capture copies the last words of the process into the directory, until stop is called: the report of the runtime,
// and the message of [log.Fatal]. It replaces the file of [debug.SetCrashOutput], and makes all stacks show the labels
// of their goroutines.
func (r *Recorder) Capture() (stop func(), err error) {
	f, err := os.OpenFile(r.path(outputFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if settings := os.Getenv("GODEBUG"); !strings.Contains(settings, "tracebacklabels=") {
		err = os.Setenv("GODEBUG", strings.TrimPrefix(settings+",tracebacklabels=1", ",")) // the runtime follows it
	}
	if err = cmp.Or(err, debug.SetCrashOutput(f, debug.CrashOptions{})); err != nil {
		_ = f.Close()
		return nil, err
	}

	w := &fatalWriter{log.Writer(), f}
	log.SetOutput(w)
	return func() {
		if log.Writer() == w {
			log.SetOutput(w.next)
		}
		_ = debug.SetCrashOutput(nil, debug.CrashOptions{}) // cannot fail without a file
		_ = f.Close()
	}, nil
}

// A fatalWriter is the output of the standard logger. It reports a call of [log.Fatal] as the runtime does a panic.
type fatalWriter struct{ next, report io.Writer }

func (w *fatalWriter) Write(p []byte) (int, error) {
	var callers [8]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if strings.HasPrefix(f.Function, "log.Fatal") || strings.HasPrefix(f.Function, "log.(*Logger).Fatal") {
			_, _ = fmt.Fprintf(w.report, "log.Fatal: %s\n%s", p, debug.Stack())
			break
		}
	}
	return w.next.Write(p)
}

// readStart returns the start of a report. The stacks of all other goroutines may follow.
func readStart(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, 1<<20))
	return string(data), err
}

// A report is what the last words of a process say. Each field may be empty.
type report struct {
	reason, line, job string
	isOutOfMemory     bool
}

// maxReason is the greatest length of a reason, in bytes.
const maxReason = 300

var (
	// culprit matches the first goroutine of a report that is not the scheduler's, with its labels and its stack.
	culprit = regexp.MustCompile(`(?m)^goroutine [1-9]\d* [^\[\n]*\[[^\]\n]*\](.*):\n((?:.+\n?)*)`)
	// label matches a label of a goroutine. The runtime quotes a key or a value only if it has special characters.
	label = regexp.MustCompile(`("(?:[^"\\]|\\.)*"|[\w./]+): ("(?:[^"\\]|\\.)*"|[\w./]*)`)
	// plumbing matches the functions between the code that has crashed and the report.
	plumbing = regexp.MustCompile(`^(panic$|runtime[./]|internal/|sync\.|log\.|.*\(\*fatalWriter\))`)
)

// parse reads the last words of a process.
func parse(output string) (r report) {
	at := culprit.FindStringSubmatchIndex(output)
	if at == nil {
		at = []int{len(output), len(output), 0, 0, 0, 0}
	}
	head, labels, stack := output[:at[0]], output[at[2]:at[3]], output[at[4]:at[5]]
	first, _, _ := strings.Cut(head, "\n")
	switch {
	case output == "", strings.HasPrefix(first, "SIG") && !strings.Contains(head, "during cgo execution"):
		return r // such a signal comes from outside, and strikes any goroutine
	case first != "":
		r.reason = strings.ToValidUTF8(first[:min(len(first), maxReason)], "")
	case lacksMemory(head + stack): // the last job to ask for memory need not be the one that has it
		return report{reason: "out of memory: the system gives the process no more", isOutOfMemory: true}
	default:
		r.reason = fatalError(head + stack)
	}

	r.job = jobOf(labels)
	for _, f := range env.ParseStack(output[at[0]:at[1]]).Frames {
		if !plumbing.MatchString(f.Function) {
			r.line = fmt.Sprintf("%s, in %s", path.Base(f.Line), path.Base(f.Function))
			break
		}
	}
	return r
}

// jobOf returns the job among the labels of a goroutine, such as {flow: count, job: "a b"}, or "".
func jobOf(labels string) string {
	for _, m := range label.FindAllStringSubmatch(labels, -1) {
		if m[1] != "job" {
			continue
		}
		if job, err := strconv.Unquote(m[2]); err == nil {
			return job
		}
		return m[2]
	}
	return ""
}

func hasFrame(stacks, function string) bool { return strings.Contains(stacks, "\n"+function+"(") }

// lacksMemory reports whether the stacks of a fatal error show a failed allocation.
func lacksMemory(stacks string) bool {
	return hasFrame(stacks, "runtime.sysMapOS") || hasFrame(stacks, "runtime.(*mcache).allocLarge") ||
		hasFrame(stacks, "runtime.(*mcache).refill")
}

// fatalError names a fatal error by its stacks. The runtime prints its message before it begins to copy its output.
func fatalError(stacks string) string {
	switch {
	case hasFrame(stacks, "runtime.newstack"):
		return "fatal error: stack overflow"
	case strings.Contains(stacks, "internal/runtime/maps.fatal("):
		return "fatal error: concurrent use of a map"
	}
	return "fatal error of the runtime"
}
