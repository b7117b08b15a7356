package transfer

import (
	"fmt"
	"os"
	"time"
)

// A Chunk is a part of one version of a file. The chunks of a version are numbered from 0 to
// Count-1, and together they contain its Size bytes. An empty file has one chunk without data.
type Chunk struct {
	// Path is relative to the directory that was read, with slashes.
	Path string `json:"path"`
	// Version grows with each version of the file. A later version replaces an earlier one, even if
	// it is shorter.
	Version uint64 `json:"version"`
	// Size is the size of the whole file in bytes, or -1 if the sender does not say. Modified is
	// the time of its last change, at most the end of the year 9999.
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`

	// Index is the number of the chunk, and Count the number of chunks.
	Index int `json:"index"`
	Count int `json:"count"`
	// Offset is the position of Data in the file.
	Offset int64 `json:"offset"`
	// Hash is the SHA-256 hash of the file up to the end of Data, so that both ends read each byte
	// once. The last chunk has the hash of the whole file.
	Hash []byte `json:"hash"`
	// FileHash is empty, except in chunks of OpenMSIStream. They have SHA-512 hashes, of Data in
	// Hash and of the whole file in FileHash, and their Version is a time.
	FileHash []byte `json:"fileHash,omitempty"`

	// SHA256 is the SHA-256 hash of the whole file, in the last chunk that [HashFirst] makes of it.
	// Topics do not have it.
	SHA256 []byte `json:"-"`

	// Sent is the time at which a chunk of OpenMSIStream was written to its topic, or zero. Of two contents, receivers
	// keep the one that was sent later, and raise its Version if that is not the greater one.
	Sent time.Time `json:"-"`

	// ManifestParts is 0, except in the chunks of a marker; see [Markers]. A marker has this number of further chunks,
	// with the indexes -2, -3 and so on. Their Data and Offset are not of the file but of its manifest, which lists the
	// files that the marker waits for, and their Hash is the SHA-256 hash of Data.
	ManifestParts int `json:"manifestParts,omitempty"`

	Data []byte `json:"-"`
}

// withdrawal is the index of a chunk that withdraws its version. Receivers of releases that do not
// know it take it for a repeated chunk.
const withdrawal = -1

// firstPart is the index of the first part of a manifest. Later parts count down. Receivers of releases that do not
// know them take them for repeated chunks.
const firstPart = -2

// part returns the number of the chunk among the parts of its manifest, and whether it is one.
func (k Chunk) part() (i int, ok bool) {
	return firstPart - k.Index, k.Index <= firstPart && k.ManifestParts > 0
}

// Withdraws reports whether the chunk is no part of a file, but says that the rest of its version
// will not come; see [Withdraw]. Such a chunk has the Index -1 and no data.
func (k Chunk) Withdraws() bool { return k.Index == withdrawal }

// String identifies the chunk without its data.
func (k Chunk) String() string {
	if k.Withdraws() {
		return fmt.Sprintf("withdrawal of file %q, version %d", k.Path, k.Version)
	}
	if i, ok := k.part(); ok {
		return fmt.Sprintf("part %d of %d of the manifest of file %q, version %d",
			i+1, k.ManifestParts, k.Path, k.Version)
	}
	return fmt.Sprintf("chunk %d of %d of file %q, version %d", k.Index+1, k.Count, k.Path, k.Version)
}

// Last returns the file that the chunk belongs to, and whether the chunk is the last one of a file.
// Senders use it to list the files that they have sent.
func (k Chunk) Last() (f File, isLast bool) {
	if k.Index < k.Count-1 {
		return File{}, false
	}
	f = File{Path: k.Path, Version: k.Version, Size: k.Size, Modified: k.Modified, Hash: k.Hash}
	if len(k.FileHash) > 0 {
		f.Hash = k.SHA256
	}
	return f, true
}

// Limits of times of change. JSON, in which topics and checkpoints have them, has no other years.
var (
	minTime = time.Time{}.Add(time.Second)
	maxTime = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// limitTime returns the nearest time within the limits, in UTC. The zero time stays.
func limitTime(t time.Time) time.Time {
	switch {
	case t.After(maxTime):
		return maxTime
	case t.Before(time.Time{}):
		return minTime
	}
	return t.UTC()
}

// A File is a whole file whose content has been verified. The content of a file from [Files] is at
// Location until the next checkpoint is complete, so a step must read it when it gets the record.
// A file from [WriteDirectory] appears at Location with that checkpoint.
type File struct {
	// Path, Version, Size and Modified are as in [Chunk].
	Path     string    `json:"path"`
	Version  uint64    `json:"version"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	// Hash is the SHA-256 hash of the content.
	Hash []byte `json:"hash"`
	// Location is the path of the content on this machine.
	Location string `json:"location"`
}

// String identifies the file in messages.
func (f File) String() string { return fmt.Sprintf("file %q, version %d", f.Path, f.Version) }

// Open opens the content for reading.
func (f File) Open() (*os.File, error) { return os.Open(f.Location) }
