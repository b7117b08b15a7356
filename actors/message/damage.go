package message

import (
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// Scrub makes a host verify and repair its stored state, as far as it gets in some time. The answer is [Damaged].
type Scrub struct{ Within time.Duration }

// Damaged has the known damage of a host's store, which may be none. It is also the answer to a [SaveManifest] that the
// store has refused with [snapshot.ErrDamagedSegment].
type Damaged struct {
	Host   string
	Health snapshot.Health
}
