package message

import "github.com/flyball-stream/flyball/actors/snapshot"

// Requests by which the writer of a bucket lets other hosts move their own state. Owner is the name of the object by
// which the writer has claimed the bucket.
type (
	// PutPack uploads segments that the host has as one object. The answer is Carried.
	PutPack struct {
		Owner, Pack string
		Refs        []snapshot.Ref
	}
	// BeginDownload makes an attempt the owner of the host's state directory before its Deploy, and deletes all
	// checkpoints except the listed ones.
	BeginDownload struct {
		Generation snapshot.Generation
		Kept       []uint64
	}
	// GetRange downloads segments of a pack into the host's state directory. The answer is Carried.
	GetRange struct {
		Owner, Pack string
		Generation  snapshot.Generation
		Refs        []snapshot.Ref
		Offsets     []int64  // of the segments in the pack, ascending
		Data        [][]byte // the segments, if the sender has read them for the host
	}
	// Carried answers PutPack and GetRange.
	Carried struct {
		Failure string         // why the host has not got through to the bucket; "" if it has
		Refs    []snapshot.Ref // the downloaded segments, as the state directory names them
		Traffic Traffic
	}
)

// Traffic counts the requests to a bucket.
type Traffic struct {
	Requests, Failed     int64
	Uploaded, Downloaded int64 // bytes
}
