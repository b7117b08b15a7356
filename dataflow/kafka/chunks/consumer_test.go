package chunks

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/transfer"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestOpenMSINames has the results of Python's pathlib, with which OpenMSIStream's consumers name files.
func TestOpenMSINames(t *testing.T) {
	for _, c := range [][4]string{
		{"", "shot.txt", "_x", "shot_x.txt"},
		{"a.b", "shot", "_x", "a.b/shot_x"},
		{"", "shot.tar.gz", "_x", "shot.tar_x.gz"},
		{"", ".shot", "_x", ".shot_x"},
		{"", "..shot", "_x", "._x.shot"},
		{"", "shot.", "_x", "shot._x"},
		{"./a//b/", "shot", "", "a/b/shot"},
		// Receivers refuse these.
		{"a/../..", "shot", "", "a/../../shot"},
		{"/a", "shot", "", "/a/shot"},
		{"a", "/shot", "", "/shot"},
	} {
		if got := appendToStem(joinPath(c[0], c[1]), c[2]); got != c[3] {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

// uploader uploads a file with OpenMSIStream's producer for each line of its input.
const uploader = `
import os, pathlib, sys
from openmsistream import UploadDataFile
config, topic, root = pathlib.Path(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3])
for line in sys.stdin:
    name, append, modified, content = line.rstrip("\n").split("|")
    path = root / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content)
    os.utime(path, (int(modified), int(modified)))
    UploadDataFile(path, rootdir=root, filename_append=append).upload_whole_file(config, topic, 1, 4)
`

// TestSameFilesAsOpenMSIConsumer lets the real consumer follow the real producer, and then reads the topic.
func TestSameFilesAsOpenMSIConsumer(t *testing.T) {
	long.Only(t)
	t.Parallel()
	topic, theirs, ours := newTopic(t, 3), t.TempDir(), t.TempDir()
	consumer := startProgram(t, topic, "DataFileDownloadDirectory", theirs)
	producer := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("OPENMSISTREAM"), "bin", "python"),
		"-c", uploader, consumer.config, topic.Name, t.TempDir())
	producer.Stderr = os.Stderr
	uploads, err := producer.StdinPipe()
	if err == nil {
		err = producer.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	// No content is shorter than the one before it, because the real consumer would keep the end of that. No name ends
	// in a dot, because its result then depends on the version of Python.
	for _, upload := range []string{
		"shot.txt|_skimmed|100|skimmed", "shot.txt||100|the whole", "a.b/shot.tar.gz|-1|100|archive",
		"a.b/shot|.csv|100|no extension", ".shot|_x|100|hidden", `a b/[é]\c||100|odd`,
		"older||200|first", "older||100|second one",
		"restored||100|first 1", "restored||200|second 2", "restored||100|first 1 ",
		"back||100|first", "back||200|other", "back||100|first",
		"same time||100|first", "same time||100|second",
		"no time||100|first", "no time||0|second", "before 1970||-100|first",
	} {
		fmt.Fprintln(uploads, upload)
		consumer.waitFor(t, "successfully reconstructed from stream")
	}
	_ = uploads.Close()
	_ = producer.Wait()
	consumer.quit(t)

	dataflowtest.Run(t, func(g *dataflow.Graph) {
		transfer.WriteDirectory(ReadOpenMSI(g, "in", topic, kafka.UntilEnd[transfer.Chunk]()), "archive", ours)
	})
	if got, want := treeOf(t, ours), treeOf(t, theirs); !maps.Equal(got, want) || len(want) != 12 {
		t.Errorf("got %q, want %q", got, want)
	}
}

// treeOf returns the contents of the files in a directory, without the logs of OpenMSIStream.
func treeOf(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, ".log") {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
