package position

import "testing"

// The stream has only the low 32 bits of the IDs in a snapshot.
func TestSnapshotAcrossWraparound(t *testing.T) {
	s, err := ParseSnapshot("4294967290:4294967302:4294967290,4294967300")
	if err != nil {
		t.Fatal(err)
	}
	for xid, want := range map[uint32]bool{
		4294967289: true, 4294967290: false, 4294967295: true, 3: true, 4: false, 5: true, 6: false, 1000: false,
	} {
		if s.Sees(xid) != want {
			t.Errorf("transaction %d: visible is %v", xid, !want)
		}
	}
}

// Keepalives may have moved the position behind the fork, although no change is lost.
func TestFollow(t *testing.T) {
	const history = "1\t0/100\tno recovery target specified\n\n2\t0/200\tno recovery target specified\n"
	h := Head{Timeline: 2, LSN: 0x280, Seen: 0x200}
	if err := h.Follow(3, history); err != nil || h.LSN != 0x200 || h.Timeline != 3 {
		t.Errorf("got %+v, %v", h, err)
	}
	for _, h := range []Head{{Timeline: 1, Seen: 0x101}, {Timeline: 3}} {
		if h.Follow(4, history) == nil {
			t.Errorf("%+v follows", h)
		}
	}
}
