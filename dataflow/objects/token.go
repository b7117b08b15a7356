package objects

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A token has everything that a commit needs to make the objects of a transaction visible, in any
// process. Checkpoints have it as a line of JSON, followed by the contents of small files.
type token struct {
	origin
	Subtask    int      `json:"subtask"`
	Checkpoint uint64   `json:"checkpoint"`
	Bucket     string   `json:"bucket"`
	Objects    []object `json:"objects"`
}

// An origin identifies a transaction of a subtask. It is part of the metadata of objects, so that a
// later commit can recognize them.
type origin struct {
	State      string `json:"state"`
	Generation uint64 `json:"generation"`
	Number     int    `json:"number"` // counts the transactions of the writer
}

// String returns the form for metadata.
func (o origin) String() string { return fmt.Sprintf("%s/%d/%d", o.State, o.Generation, o.Number) }

// parseOrigin parses the result of String. It returns false if the text has another form.
func parseOrigin(text string) (o origin, ok bool) {
	n, err := fmt.Sscanf(strings.ReplaceAll(text, "/", " "), "%s %d %d", &o.State, &o.Generation, &o.Number)
	return o, n == 3 && err == nil
}

// isBefore reports whether a transaction of the same state directory was written before another.
func (o origin) isBefore(other origin) bool {
	return o.Generation < other.Generation || o.Generation == other.Generation && o.Number < other.Number
}

// An object is a file on its way to the store.
type object struct {
	Key      string    `json:"key"`
	Path     string    `json:"path"`
	Version  uint64    `json:"version"`
	Modified time.Time `json:"modified,omitzero"`
	Size     int64     `json:"size"`
	Hash     []byte    `json:"hash"` // SHA-256

	// A large file is in the parts of a multipart upload, which are known by their ETags.
	Upload string   `json:"upload,omitempty"`
	Parts  []string `json:"parts,omitempty"`

	content []byte // of a small file, which has no upload
}

func newObject(key string, f transfer.File) object {
	return object{Key: key, Path: f.Path, Version: f.Version, Modified: f.Modified, Size: f.Size, Hash: f.Hash}
}

// record returns the record from which the object was made, without the location of its content.
func (o *object) record() transfer.File {
	return transfer.File{Path: o.Path, Version: o.Version, Size: o.Size, Modified: o.Modified, Hash: o.Hash}
}

// id returns a string that identifies the token.
func (k token) id() string {
	return fmt.Sprintf("%s/%d", k.origin, k.Subtask)
}

func (k token) encode() ([]byte, error) {
	line, err := json.Marshal(k)
	if err != nil {
		return nil, err
	}
	size := len(line) + 1
	for _, o := range k.Objects {
		size += len(o.content)
	}

	b := append(make([]byte, 0, size), line...) // growing in steps would need several times the memory
	b = append(b, '\n')
	for _, o := range k.Objects {
		b = append(b, o.content...)
	}
	return b, nil
}

func parseToken(b []byte) (k token, err error) {
	line, contents, ok := bytes.Cut(b, []byte{'\n'})
	if !ok {
		return token{}, errors.New("the checkpoint has output of another kind of sink")
	}
	if err := json.Unmarshal(line, &k); err != nil {
		return token{}, fmt.Errorf("the checkpoint has output of another kind of sink: %w", err)
	}
	if k.Bucket == "" {
		return token{}, errors.New("the checkpoint has output of another kind of sink")
	}

	for i := range k.Objects {
		o := &k.Objects[i]
		if o.Upload != "" {
			continue
		}
		if o.Size < 0 || o.Size > int64(len(contents)) {
			return token{}, fmt.Errorf("the checkpoint lacks a part of file %q", o.Path)
		}
		o.content, contents = contents[:o.Size], contents[o.Size:]
	}
	return k, nil
}

// Names of the metadata of an object. mtime has the form that rclone uses: seconds since 1970.
const (
	metaPrefix   = "X-Amz-Meta-" // of their headers
	metaHash     = "sha256"
	metaVersion  = "version"
	metaModified = "mtime"
	metaOrigin   = "flyball"
)

// metadata returns the metadata that the object gets in the store.
func (o *object) metadata(from origin) map[string]string {
	m := map[string]string{
		metaOrigin:  from.String(),
		metaHash:    hex.EncodeToString(o.Hash),
		metaVersion: strconv.FormatUint(o.Version, 10),
	}
	if !o.Modified.IsZero() {
		m[metaModified] = formatSeconds(o.Modified)
	}
	return m
}

// formatSeconds returns the seconds since 1970 as a decimal number.
func formatSeconds(t time.Time) string {
	if t.Unix() < 0 && t.Nanosecond() > 0 { // the fraction of a negative number counts backwards
		return fmt.Sprintf("-%d.%09d", -t.Unix()-1, 1e9-t.Nanosecond())
	}
	return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond())
}
