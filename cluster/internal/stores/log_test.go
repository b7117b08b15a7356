package stores

import (
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

func TestOlderReleaseGetsNoBaseOfLog(t *testing.T) {
	j := &controlv1.Job{Checkpoints: []*controlv1.Checkpoint{{Id: 5}}}
	for _, test := range []struct {
		id        uint64
		log       *snapshot.Log
		isRefused bool
	}{{5, nil, false}, {4, &snapshot.Log{}, false}, {5, &snapshot.Log{}, true}, {6, &snapshot.Log{}, true}} {
		m := &snapshot.Manifest{Info: snapshot.Info{ID: test.id}, Log: test.log}
		if err := checkWithoutLog(j, m); (err != nil) != test.isRefused {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}
