package transfer

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"encoding"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
)

// A piece is a chunk that the store must write.
type piece struct {
	Chunk Chunk
	// IsFirst says that no other chunk of the version has been received.
	IsFirst bool
	// IsWhole says that the version is complete. If Expected is not nil, the store must read the
	// file and compare its hash, because the chunks did not come in order.
	IsWhole  bool
	Expected []byte
	// IsNew says that no version of the file has been complete before.
	IsNew bool
	// Refused is the reason why the version must not be stored.
	Refused string
	// IsLate says that the chunk is not needed, because a later version has been complete before.
	IsLate bool
	// Outdated holds the versions whose chunks are no longer needed.
	Outdated []versionID
	// IsRepeat says that the version has the content of the complete one, so nothing is missing while it lacks chunks.
	IsRepeat bool
	// IsDoubtful says that the version wins by its modification time over a content with a chunk that was sent later.
	IsDoubtful bool
	// Final is the version under which a whole file is stored, if that is not the one of its hidden file.
	Final uint64
	// IsReleased says that the piece has no data, and stands for a marker that [Files] has held.
	IsReleased bool
	// WantsCommit says that the piece has no data, and only makes the next checkpoint commit the store.
	WantsCommit bool
}

// String identifies the version in messages about refused files.
func (p piece) String() string {
	return fmt.Sprintf("file %q, version %d", p.Chunk.Path, p.Chunk.Version)
}

// A versionID identifies a version of a file.
type versionID struct {
	Version uint64
	// Content distinguishes contents that have the same Version, because their sender takes it from
	// a clock. It is 0 if the sender counts.
	Content uint64
}

// versionOf returns the ID of a chunk's version.
func versionOf(k *Chunk) versionID {
	id := versionID{Version: k.Version}
	if len(k.FileHash) >= 8 { // checkChunk refuses a shorter one
		id.Content = binary.BigEndian.Uint64(k.FileHash)
	}
	return id
}

// progress says which chunks of a version have been received.
type progress struct {
	Received int
	// Next is the number of the first chunk that is missing. Later has the received chunks after
	// it: bit i is set for chunk i.
	Next  int
	Later []byte
	// Running is the state of the SHA-256 hash of the first Next chunks, or nil if it is not known.
	Running []byte
	// FileHash and Size are known when the last chunk has been received.
	FileHash []byte
	Size     int64
	// Count and Sent are set if the chunks say when they were sent.
	Count int
	Sent  span
}

// An assembler tracks the chunks of files and decides when a file is complete. It passes the data
// of chunks on to the store, and does not keep it in its state.
type assembler struct {
	complete dataflow.Value[versionID]              // latest version that was complete or refused
	open     dataflow.MapState[versionID, progress] // unfinished versions
	sent     dataflow.Value[span]                   // of the complete version
	running  hash.Hash                              // scratch memory of the method hash

	whenWhole func(*dataflow.Context[string, piece], *Chunk) error // may be nil
}

func newAssembler() *assembler {
	return &assembler{
		complete: dataflow.NewValue[versionID]("complete"),
		open:     dataflow.NewMapState[versionID, progress]("open"),
		sent:     dataflow.NewValue[span]("sent"),
		running:  sha256.New(),
	}
}

// Process passes a chunk on unless it came before or belongs to an outdated version.
func (a *assembler) Process(c *dataflow.Context[string, piece], k Chunk) error {
	complete, found, err := a.complete.Lookup(c)
	if err != nil {
		return err
	}
	id, isNeedless, err := a.identify(c, &k, &complete)
	if err != nil {
		return err
	}
	if found && isNeedless {
		c.Count("chunks repeated", 1)
		if id != complete && k.Index == k.Count-1 {
			c.Emit(piece{Chunk: Chunk{Path: k.Path, Version: k.Version}, IsLate: true})
		}
		return nil
	}

	p, isOpen, err := a.open.Get(c, id)
	if err != nil {
		return err
	}
	if k.Withdraws() {
		return a.withdraw(c, k, p)
	}
	if p.has(slotOf(&k)) {
		c.Count("chunks repeated", 1)
		if !p.Sent.isKnown() {
			return nil
		}
		p.Sent = p.Sent.renew(spanOf(&k))
		return a.open.Put(c, id, p)
	}

	if sent := spanOf(&k); sent.isKnown() {
		p.Count, p.Sent, k.Version = k.Count, p.Sent.join(sent), id.Version
	}
	out := piece{Chunk: k, IsFirst: !isOpen, IsNew: !found, IsRepeat: id.Content != 0 && id.Content == complete.Content}
	err = checkChunk(&k)
	if err == nil {
		err = a.add(&p, &k)
	}
	if err != nil {
		out.Refused = err.Error()
		return a.endVersion(c, id, p.Sent, complete, out)
	}
	if p.Received < k.Count+k.ManifestParts {
		c.Emit(out)
		return a.open.Put(c, id, p)
	}

	out.IsWhole, out.Chunk.Size, out.Chunk.Hash = true, p.Size, p.FileHash
	if p.Running == nil {
		out.Expected = p.FileHash
	}
	if a.whenWhole != nil {
		err = a.whenWhole(c, &out.Chunk)
	}
	return errors.Join(err, a.endVersion(c, id, p.Sent, complete, out))
}

// slotOf returns the number of a chunk in the progress of its version. The parts of a manifest come last.
func slotOf(k *Chunk) int {
	if i, ok := k.part(); ok {
		return k.Count + i
	}
	return k.Index
}

// withdraw gives up a version that the sender will not finish. The version stays in the state as
// one that needs no chunk. Otherwise a repeated chunk could begin its hidden file again, which a
// later commit removes.
func (a *assembler) withdraw(c *dataflow.Context[string, piece], k Chunk, p progress) error {
	if p.Received == 0 {
		return nil
	}
	id := versionOf(&k)
	c.Count("versions given up", 1)
	c.Emit(piece{Chunk: k, Outdated: []versionID{id}})
	return a.open.Put(c, id, progress{Next: maxChunks})
}

// endVersion emits the last piece of a version, which is complete or refused. Process will ignore
// further chunks of the version. endVersion also gives up unfinished earlier versions. They were
// not given up when this version began, because it might never have been completed.
func (a *assembler) endVersion(
	c *dataflow.Context[string, piece], id versionID, sent span, before versionID, last piece,
) (err error) {
	final := id
	if sent.isKnown() {
		final.Version = max(id.Version, before.Version+1)
		var replaced span
		replaced, err = a.sent.Get(c)
		if id.Content == before.Content { // all chunks have come again
			sent = sent.renew(replaced)
		}
		last.IsDoubtful = replaced.Last > sent.Last
	}
	for other, p := range a.open.All(c) {
		if other != id && precedes(other, p.Sent, id, sent) {
			final.Version = max(final.Version, other.Version)
			last.Outdated = append(last.Outdated, other)
			last.IsDoubtful = last.IsDoubtful || sent.isKnown() && p.Sent.Last > sent.Last && other.Content != id.Content
			c.Count("versions given up", min(p.Received, 1)) // a withdrawn one has been counted
		}
	}
	for _, other := range last.Outdated {
		err = errors.Join(err, a.open.Delete(c, other))
	}

	if final != id {
		last.Final = final.Version
	}
	c.Emit(last)
	return errors.Join(err, a.open.Delete(c, id), a.setComplete(c, final, sent))
}

// add adds a chunk to the progress of its version. It returns an error if the chunk is damaged.
func (a *assembler) add(p *progress, k *Chunk) error {
	p.Received++
	if _, ok := k.part(); ok {
		p.Later = setBit(p.Later, slotOf(k))
		return nil
	}
	if k.Index == k.Count-1 {
		p.Size, p.FileHash = k.Offset+int64(len(k.Data)), k.Hash
		if len(k.FileHash) > 0 {
			p.FileHash = k.FileHash
		}
	}
	if k.Index != p.Next {
		p.Running, p.Later = nil, setBit(p.Later, k.Index)
		return nil
	}

	// A SHA-256 hash includes all chunks before this one, so it needs the running hash.
	canHash := len(k.Hash) == sha256.Size && (p.Next == 0 || p.Running != nil)
	p.Next++
	if canHash {
		if err := a.hash(p, k); err != nil {
			return err
		}
	}
	for hasBit(p.Later, p.Next) {
		p.Next++
		p.Running = nil
	}
	return nil
}

// hash adds a chunk to the running hash of its version. It returns an error if the result differs
// from the hash that the sender computed.
func (a *assembler) hash(p *progress, k *Chunk) error {
	a.running.Reset()
	if p.Running != nil {
		if err := a.running.(encoding.BinaryUnmarshaler).UnmarshalBinary(p.Running); err != nil {
			return fmt.Errorf("state of the hash: %w", err)
		}
	}
	a.running.Write(k.Data)
	if sum := a.running.Sum(nil); !bytes.Equal(sum, k.Hash) {
		return fmt.Errorf("chunk %d of %d has changed since it was sent: the file's hash up to its end is %x, and the "+
			"sender computed %x", k.Index+1, k.Count, sum, k.Hash)
	}

	state, err := a.running.(encoding.BinaryMarshaler).MarshalBinary()
	p.Running = state
	return err
}

func (p *progress) has(index int) bool { return index < p.Next || hasBit(p.Later, index) }

func hasBit(bits []byte, i int) bool { return i/8 < len(bits) && bits[i/8]&(1<<(i%8)) != 0 }

func setBit(bits []byte, i int) []byte {
	if missing := i/8 + 1 - len(bits); missing > 0 {
		bits = append(bits, make([]byte, missing)...)
	}
	bits[i/8] |= 1 << (i % 8)
	return bits
}

// maxChunks limits the chunks of a file, so that a damaged chunk cannot claim much state.
const maxChunks = 1 << 30

// maxParts does the same for the parts of a manifest.
const maxParts = 1 << 20

// checkPart returns an error if a part of a manifest is invalid.
func checkPart(k *Chunk) error {
	i, _ := k.part()
	if i >= k.ManifestParts || k.Count < 1 || k.Count > maxChunks || k.Offset != int64(i)*manifest.PartSize ||
		len(k.Data) > manifest.PartSize || i < k.ManifestParts-1 && len(k.Data) < manifest.PartSize {
		return fmt.Errorf("part %d of %d with %d bytes from byte %d cannot belong to a manifest", i+1, k.ManifestParts,
			len(k.Data), k.Offset)
	}
	if sum := sha256.Sum256(k.Data); !bytes.Equal(sum[:], k.Hash) {
		return fmt.Errorf("part %d of %d of the manifest has changed since it was sent", i+1, k.ManifestParts)
	}
	if err := manifest.Read(bytes.NewReader(k.Data), func(manifest.Entry) {}); err != nil {
		return fmt.Errorf("part %d of %d of the manifest: %w", i+1, k.ManifestParts, err)
	}
	return nil
}

// checkChunk returns an error if a chunk is invalid or its file cannot be stored.
func checkChunk(k *Chunk) error {
	if err := checkPath(k.Path); err != nil {
		return err
	}
	if k.ManifestParts < 0 || k.ManifestParts > maxParts || k.ManifestParts > 0 && len(k.FileHash) > 0 {
		return fmt.Errorf("the file cannot have a manifest of %d parts", k.ManifestParts)
	}
	if _, ok := k.part(); ok {
		return checkPart(k)
	}
	isLast := k.Index == k.Count-1
	end := k.Offset + int64(len(k.Data))
	if k.Index < 0 || k.Index >= k.Count || k.Count > maxChunks || k.Offset < 0 || end < k.Offset ||
		k.Size >= 0 && (end > k.Size || isLast && end != k.Size) {
		return fmt.Errorf("chunk %d of %d with %d bytes from byte %d cannot belong to a file of %d bytes",
			k.Index, k.Count, len(k.Data), k.Offset, k.Size)
	}

	switch len(k.Hash) {
	case sha256.Size:
		return nil // add compares it
	case sha512.Size:
		if sum := sha512.Sum512(k.Data); !bytes.Equal(sum[:], k.Hash) {
			return fmt.Errorf("chunk %d of %d has changed since it was sent: its hash is %x, and the sender "+
				"computed %x", k.Index+1, k.Count, sum, k.Hash)
		}
		if len(k.FileHash) != sha512.Size {
			return errors.New("the chunk lacks the hash of the whole file")
		}
		return nil
	}
	return fmt.Errorf("chunk %d of %d has a hash of %d bytes; want SHA-256 or SHA-512", k.Index+1, k.Count, len(k.Hash))
}
