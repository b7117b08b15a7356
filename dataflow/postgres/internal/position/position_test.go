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

// An earlier release has read the keys up to "m" by their bytes. The index has "Z" behind "n", and later ranges too.
func TestRangesOfEarlierRelease(t *testing.T) {
	p, err := Decode([]byte(`{"lsn":"0/100","seen":"0/200","system":"7","timeline":1,"time":0,"loading":true}
{"t":{"shape":{"key":[{"name":"k"}]},"ranges":[{"last":["m"],"snapshot":{"next":10,"running":[8]}}],"end":"0/200"}}`))
	if err != nil {
		t.Fatal(err)
	}
	table := p.Tables["t"]
	check := func(key string, rank int, xid uint32, commit LSN, want bool) {
		t.Helper()
		if got := table.Skips([][]byte{[]byte(key)}, rank, xid, commit); got != want {
			t.Errorf("key %s in transaction %d: skipped is %v", key, xid, got)
		}
	}
	check("Z", 0, 7, 0x110, true)
	check("Z", 0, 8, 0x120, false)
	check("n", 0, 8, 0x120, true)
	if table.WantsRange() || p.Last != (Commit{At: 0x100}) {
		t.Errorf("before the end of the range: %+v, %+v", p.Head, table)
	}

	p.Advance(0x200)
	table.Latest, table.End = &Range{Last: []string{"n"}, Snapshot: Snapshot{Next: 20}}, 0x300
	check("Z", 1, 15, 0x210, false)
	check("n", 0, 15, 0x210, true)
	check("n", 0, 20, 0x220, false)
	check("o", 1, 20, 0x220, true)
	p.Advance(0x300)
	check("n", 0, 21, 0x310, false)
	if !table.WantsRange() {
		t.Errorf("after the end of the range: %+v", table)
	}
}
