package operator

// A SplitDescriber is a source that describes its splits and offsets in its users' terms. The console and findings
// show these instead of IDs and bytes.
type SplitDescriber interface {
	// DescribeSplit returns the name of a split, such as "in/b.jsonl", and the position of an offset in it, such as
	// "25 kB of 40 kB". The offset is nil at the beginning. Either result is empty if it is unknown.
	//
	// Any goroutine may call it at any time, also without Start. It must not do I/O.
	DescribeSplit(s Split, offset []byte) (name, position string)
}

// DescribeSplit returns the description of a split by its source, or empty strings if the source has none.
func DescribeSplit(source any, s Split, offset []byte) (name, position string) {
	if d, ok := As[SplitDescriber](source); ok {
		_ = Call(func() error { // a description is not worth a failure
			name, position = d.DescribeSplit(s, offset)
			return nil
		})
	}
	return name, position
}

// A Waiter is a [Watermarker] that knows for which watermark it waits. A watermark that stands still is only
// a problem if it withholds results. Other operators count as waiting whenever they have state.
type Waiter interface {
	// Due returns the lowest watermark at which the operator has something to do, or a lower one. It returns
	// [MaxTimestamp] if there is none. It must take constant time, and change nothing.
	Due() Timestamp
}
