package container

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A table is a directory with a log that says which of its files count. These are the names of the logs' directories.
// Spark's streaming jobs list the files that they have committed, and a source reads only those. Delta Lake and Hudi
// also replace single rows, so no choice of files would be right.
const (
	SparkLog = "_spark_metadata"
	deltaLog = "_delta_log"
	hudiLog  = ".hoodie"
)

// LogNames are the names of the directories of logs.
var LogNames = []string{SparkLog, deltaLog, hudiLog}

// A Listing has the files of a store at one time.
type Listing struct {
	Files []File // in the order in which they should be read
	// IsPartial says that a [Window] has later files, for the next listing.
	IsPartial bool
	// Logs has the logs of tables, by their directories. It has all files of Spark's logs, and one of each other.
	Logs map[string][]File
	// Hidden has the hidden directories and files with output of a sink, each with one of its files.
	Hidden map[string]string
	// IsChosen says that the user has chosen some of the files, and not whole directories.
	IsChosen bool
	// ToleratesHudi says that a table of Hudi gets only a warning, because flows that read one must go on starting.
	ToleratesHudi bool
}

// AddLog notes a file that is left out, if the end of its name, from an offset, shows that it is in a log or hidden
// output.
func (l *Listing) AddLog(f File, from int) {
	l.addHidden(f.Name, from)
	for _, name := range LogNames {
		at := strings.Index("/"+f.Name[from:], "/"+name+"/")
		if at < 0 {
			continue
		}
		if l.Logs == nil {
			l.Logs = map[string][]File{}
		}
		dir := path.Clean(f.Name[:from+at] + name)
		if name == SparkLog || l.Logs[dir] == nil {
			l.Logs[dir] = append(l.Logs[dir], f)
		}
	}
}

// addHidden notes a file if the end of its name, from an offset, shows that it is hidden output.
func (l *Listing) addHidden(name string, from int) {
	if part := hiddenPart(name[from:]); part != "" && paths.IsOutput(name[from:]) {
		if l.Hidden == nil {
			l.Hidden = map[string]string{}
		}
		l.Hidden[name[:from]+part] = name
	}
}

// logOf returns the directory of the log that decides on a file, or "". Spark's directories are all partitions.
func (l *Listing) logOf(f File) string {
	inPartition := true
	for dir := path.Dir(f.Name); len(l.Logs) > 0; dir = path.Dir(dir) {
		for _, name := range LogNames {
			if _, ok := l.Logs[path.Join(dir, name)]; ok && (inPartition || name != SparkLog) {
				return path.Join(dir, name)
			}
		}
		if dir == path.Dir(dir) {
			break
		}
		inPartition = inPartition && IsPartition(dir)
	}
	return ""
}

// IsPartition reports whether the last element of a path with slashes has the form name=value.
func IsPartition(dir string) bool { return strings.Contains(path.Base(dir), "=") }

// A selection has the files of a listing that count.
type selection struct {
	files    []File
	batches  map[File][]string // the names in the files of Spark's logs that were needed
	warnings map[string]string // by the directory of a log
}

// selectFiles leaves out the files that a log does not have. Names returns those in a file of Spark's log.
func selectFiles(l Listing, pkg string, names func(File) ([]string, error)) (s selection, err error) {
	s = selection{batches: map[File][]string{}, warnings: map[string]string{}}
	advice := fmt.Sprintf(remedy.Say("to read all its files, use the option %s.AllFiles"), pkg)
	committed := map[string]map[string]bool{}
	for _, f := range l.Files {
		log := l.logOf(f)
		switch {
		case log == "":
		case path.Base(log) == SparkLog:
			if committed[log] == nil {
				if committed[log], err = s.readLog(l.Logs[log], names); err != nil {
					return s, fmt.Errorf("read Spark's log %q: %w; %s", log, err, advice)
				}
			}
			if !committed[log][path.Base(f.Name)] {
				s.warnings[log] = "files that Spark has not committed are left out, such as " + f.Name + "; " + advice
				continue
			}
		case s.warnings[log] == "":
			s.warnings[log] = "the directory is a table of Delta Lake or Hudi, whose files also have deleted and " +
				"replaced rows; export the table or, " + advice
			if !l.IsChosen && !(l.ToleratesHudi && path.Base(log) == hudiLog) {
				return s, operator.Permanent(fmt.Errorf("found %q: %s", log, s.warnings[log]))
			}
		}
		s.files = append(s.files, f)
	}
	return s, nil
}

// readLog returns the names of the files that Spark has committed. Its log has a file for each batch, called 0, 1 and
// so on. One such as 9.compact also has all earlier batches.
func (s *selection) readLog(log []File, names func(File) ([]string, error)) (_ map[string]bool, err error) {
	batches, first := map[int]File{}, 0
	for _, f := range log {
		number, isCompact := strings.CutSuffix(path.Base(f.Name), ".compact")
		if n, err := strconv.Atoi(number); err == nil {
			batches[n] = f
			if isCompact {
				first = max(first, n)
			}
		}
	}
	maps.DeleteFunc(batches, func(n int, _ File) bool { return n < first })

	committed := map[string]bool{}
	for i, n := range slices.Sorted(maps.Keys(batches)) {
		if n != first+i {
			return nil, fmt.Errorf("it lacks batch %d", first+i)
		}
		f := batches[n]
		if s.batches[f], err = names(f); err != nil {
			return nil, fmt.Errorf("batch %d: %w", n, err)
		}
		for _, name := range s.batches[f] {
			committed[name] = true
		}
	}
	return committed, nil
}

// parseBatch returns the names in a file of Spark's log. It drops their directories, because the table may have been
// moved, and each name has a UUID.
func parseBatch(r io.Reader) (names []string, err error) {
	in := bufio.NewReaderSize(r, 64<<10)
	if version, _ := in.ReadString('\n'); strings.TrimSpace(version) != "v1" {
		return nil, errors.New("it does not begin with v1")
	}
	for d := json.NewDecoder(in); ; {
		var entry struct{ Path, Action string }
		if err := d.Decode(&entry); err == io.EOF {
			return names, nil
		} else if err != nil || entry.Action != "add" {
			return nil, cmp.Or(err, fmt.Errorf("it has the unknown action %q", entry.Action))
		}
		names = append(names, strings.Clone(path.Base(entry.Path)))
	}
}
