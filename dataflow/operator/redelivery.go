package operator

import "time"

// A Redeliverer is a source whose service delivers input again until it is acknowledged, such as a queue. It is not
// replayable, since neither the order nor the set of records is the same after a failure, but it loses nothing. Its
// readers must be [Acknowledger]s.
//
// Input that was committed but not yet acknowledged comes twice. So a flow with such a source can be at least once,
// and exactly once only if repeats are dropped.
type Redeliverer interface {
	// Redelivery must not do I/O. It is called when the options of the source have been applied.
	Redelivery() Redelivery
}

// Redelivery describes the repeats of a [Redeliverer].
type Redelivery struct {
	// DroppedWithin is the time within which the connector drops a repeat by its ID, or 0 if it passes all repeats on.
	DroppedWithin time.Duration
	// Remedy says how to have repeats dropped, such as "use the option queue.Deduplicate". It may be empty.
	Remedy string
}

// IsLossless reports whether a source gives a later reader all input that no commit contains, because it is replayable
// or a [Redeliverer].
//
// It is for the engine and the built-in connectors, and may change in any release.
func IsLossless(s Source) bool {
	_, redelivers := As[Redeliverer](s)
	return redelivers || s.Replayable()
}

// A WatermarkHolder is a reader that at times expects records far out of order. The reader of a queue does so while
// messages that an earlier reader has leased may still return behind newer ones.
type WatermarkHolder interface {
	// HoldsWatermark is called after each Read. While it returns true, the event times of the split's records do not
	// advance its watermark, and the split does not become idle. They count with the first batch after which it returns
	// false. Read may return without records at either change.
	HoldsWatermark() bool
}

// A Repeater is a [Transactional] sink whose service may show a commit twice, if a failure interrupts it.
type Repeater interface {
	// Repeats reports whether readers may see such repeats, so that the flow cannot be exactly once. Remedy says how to
	// prevent that, and may be empty. It must not do I/O.
	Repeats() (repeats bool, remedy string)
}

// Rewound returns the last number in Kept if the attempt resumes from an older checkpoint, and otherwise 0. A source
// then lacks the input acknowledged since, and a sink writes records again; see [Consent.Require].
func (r Recovery) Rewound() (latest uint64) {
	if n := len(r.Kept); n > 0 && r.Kept[n-1] > r.Restored {
		return r.Kept[n-1]
	}
	return 0
}

// Rewound is [Recovery.Rewound].
func (s Site) Rewound() (latest uint64) {
	return Recovery{Restored: s.Restored, Kept: s.Kept}.Rewound()
}
