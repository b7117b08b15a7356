package operator

// A Server is an operator whose rows can be read from outside the flow. It answers from the latest
// committed checkpoint, which is the restored one until Committed is called.
type Server interface {
	Barrierer
	// Committed is called when the checkpoint of the latest barrier is durable.
	Committed()
	// Row returns the committed row of a key, and whether there is one. Both are encoded by package
	// codec. The key's group must have belonged to the operator since that checkpoint.
	Row(key []byte, hash uint64) (row []byte, found bool, err error)
}

// RowText converts the keys and rows of a [Server] from and to the text of requests and answers. It is
// safe for concurrent use.
type RowText interface {
	// ParseKey returns the encoding and the hash of a key.
	ParseKey(text string) (key []byte, hash uint64, err error)
	// JSON returns an encoded row as JSON.
	JSON(row []byte) ([]byte, error)
}
