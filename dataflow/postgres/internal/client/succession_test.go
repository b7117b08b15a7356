package client

import (
	"testing"
	"time"
)

func seen(host, system string, timeline int32, started, flushed int64) sighting {
	return sighting{Identity: Identity{system, timeline, started}, flushed: flushed, host: host, hasSlots: true}
}

func withoutSlots(s sighting) sighting {
	s.hasSlots, s.lacksSlots = false, true
	return s
}

// TestRefusals lets a server answer each second after a failover from a to b, while b is away.
func TestRefusals(t *testing.T) {
	a, b := seen("a", "x", 1, 10, 500), seen("b", "x", 2, 20, 600)
	for name, c := range map[string]struct {
		server sighting
		want   time.Duration
	}{
		"the present primary":              {b, 0},
		"at another address":               {seen("c", "x", 2, 20, 600), 0},
		"restarted":                        {seen("b", "x", 2, 30, 600), 0},
		"a switchback":                     {seen("a", "x", 3, 30, 700), 0},
		"a switchback without a restart":   {seen("a", "x", 3, 10, 700), 0},
		"another system":                   {seen("b", "y", 1, 30, 100), 0},
		"restored to the same timeline":    {seen("b", "x", 2, 30, 100), 0},
		"an old backup":                    {seen("b", "x", 1, 30, 100), 0},
		"an old backup at the other host":  {seen("a", "x", 1, 30, 100), restoreWait},
		"a backup with new WAL":            {withoutSlots(seen("b", "x", 1, 30, 550)), 0},
		"the same at the other host":       {withoutSlots(seen("a", "x", 1, 30, 550)), restoreWait},
		"a backup, or restarted by proxy":  {seen("b", "x", 1, 30, 550), restoreWait},
		"a server that tells nothing":      {seen("a", "", 0, 0, 0), 0},
		"the former primary":               {a, formerWait},
		"the former one behind a proxy":    {seen("b", "x", 1, 10, 550), formerWait},
		"the former one, restarted":        {seen("a", "x", 1, 30, 550), formerWait},
		"the former one, to a lesser role": {seen("a", "", 0, 10, 0), formerWait},
	} {
		var u succession
		u.adopt(a)
		u.adopt(b)
		began := time.Unix(1e9, 0)
		var got time.Duration
		for got < time.Hour && !u.admit(c.server, began.Add(got)) {
			got += time.Second
		}
		if got != c.want {
			t.Errorf("%s: refused for %v, want %v", name, got, c.want)
		}
	}
}

func TestRefusalLastsBesidePrimary(t *testing.T) {
	a, b := seen("a", "x", 1, 10, 500), seen("b", "x", 2, 20, 600)
	var u succession
	u.adopt(b)
	now := time.Unix(1e9, 0)
	for range 100 {
		if now = now.Add(formerWait / 2); !u.admit(b, now) || u.admit(a, now) {
			t.Fatal("took the former primary while the present one answers")
		}
	}
	if u.admit(a, now.Add(time.Hour)) {
		t.Error("took a time without connections for an absence of the primary")
	}
}

func TestChoose(t *testing.T) {
	a, b, other := seen("a", "x", 1, 10, 0), seen("b", "x", 2, 20, 0), seen("c", "y", 5, 30, 0)
	var u succession
	if u.choose([]sighting{a, other, b}) != 2 || u.choose([]sighting{a, other}) != 0 {
		t.Error("want the latest timeline of the first system")
	}
	u.adopt(a)
	if u.choose([]sighting{other, a}) != 1 || u.outranks(other) || u.choose([]sighting{a, b}) != 1 || !u.outranks(b) {
		t.Error("want the present primary, unless it has a successor")
	}
}
