package operator

import "reflect"

// A Server is an operator whose rows can be read from outside the flow. It answers from the latest
// committed checkpoint, which is the restored one until Committed is called. Keys and rows are encoded by package
// codec. The key group of each request must have belonged to the operator since that checkpoint.
type Server interface {
	Barrierer
	// Committed is called when the checkpoint of the latest barrier is durable.
	Committed()
	// Row returns the committed row of a key, and whether there is one.
	Row(key []byte, hash uint64) (row []byte, found bool, err error)
	// Page returns the committed rows of some ascending key groups, from a place on, until their [ServedRow.Size]
	// reaches a limit. The first page is at the place 0, and next is 0 after the last one.
	Page(groups []int, from uint64, limit int) (rows []ServedRow, next uint64, err error)
	// Changes returns the rows in which the latest barrier differs from the committed checkpoint. It reports false if
	// there are several, and their sizes exceed a limit.
	Changes(limit int) (rows []ServedRow, ok bool, err error)
	// ChangesOf is like Changes for some keys, and has no limit.
	ChangesOf(keys []ServedKey) ([]ServedRow, error)
}

// A ServedKey is an encoded key of a [Server].
type ServedKey struct {
	Data []byte
	Hash uint64
}

// A ServedRow is an encoded row of a [Server], or the deletion of one.
type ServedRow struct {
	Key, Row  []byte
	IsDeleted bool
}

// ServedRowOverhead is the least size of a [ServedRow].
const ServedRowOverhead = 64

// Size returns the bytes of memory that the row takes.
func (r ServedRow) Size() int { return ServedRowOverhead + len(r.Key) + len(r.Row) }

// RowText converts the keys and rows of a [Server] from and to the text of requests and answers, and
// Go values. It is safe for concurrent use.
type RowText interface {
	// ParseKey returns the encoding and the hash of a key.
	ParseKey(text string) (key []byte, hash uint64, err error)
	// FormatKey is the reverse of ParseKey.
	FormatKey(key []byte) (string, error)
	// JSON returns an encoded row as JSON, in one line.
	JSON(row []byte) ([]byte, error)
	// Types returns the types of keys and rows.
	Types() (key, row reflect.Type)
	// EncodeKey is ParseKey for a value of the type of keys.
	EncodeKey(value any) (key []byte, hash uint64, err error)
	// DecodeKey returns an encoded key as a value.
	DecodeKey(key []byte) (reflect.Value, error)
	// Decode returns an encoded row as a value.
	Decode(row []byte) (reflect.Value, error)
}
