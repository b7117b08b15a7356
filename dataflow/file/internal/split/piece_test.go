package split

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// TestStoredForm compares splits and positions with their form in checkpoints, which must not change.
func TestStoredForm(t *testing.T) {
	for want, p := range map[string]Piece{
		`{"Path":"a.txt","Number":2,"From":10,"To":20,"Identity":{"Size":30,"Head":1,"Tail":2},"Packing":1}`: {
			Path: "a.txt", Number: 2, From: 10, To: 20, Identity: Identity{30, 1, 2}, Format: text.PlainFormat,
		},
		`{"Raw":"/w==","From":0,"To":5,"Identity":{"Size":5,"Head":0,"Tail":0},"Packing":2}`: {
			Path: "\xff", To: 5, Identity: Identity{Size: 5}, Format: text.GzipFormat,
		},
		`{"Path":"log","From":0,"To":9,"Identity":{"Size":0,"Head":0,"Tail":0},` +
			`"Inode":7,"Born":8,"First":9,"Changed":10,"Real":"cg==","Of":"x","Packing":1}`: {
			Path: "log", To: 9, Inode: 7, Created: 8, FirstRecord: 9, Modified: 10, RealPath: []byte("r"),
			CopyOf: "x", Format: text.PlainFormat,
		},
	} {
		s, err := p.Split()
		if err != nil || string(s.Payload) != want {
			t.Errorf("got %s, %v, want %s", s.Payload, err, want)
		}
		if got, err := Parse(s); err != nil || !reflect.DeepEqual(got, p) {
			t.Errorf("got %+v, %v, want %+v", got, err, p)
		}
	}

	at := Position{Pos: 300, Line: 7, Identity: Identity{1000, 1, 2}, Checked: 64, Check: 3}
	want := "01ac0207e80740010000000000000002000000000000000300000000000000"
	if got := hex.EncodeToString(at.Append(nil)); got != want {
		t.Errorf("got position %s, want %s", got, want)
	}
}
