package stats

import (
	"fmt"
	"time"
)

// A Limit is a limit of state at which a job stops.
type Limit string

// The limits.
const (
	MemoryLimit Limit = "memory" // the part of the memory goal that is for tables, without a disk goal
	PinnedLimit Limit = "pinned" // the part of it that is for state that cannot go to the disk
	SpillLimit  Limit = "spill"  // the disk goal
	DiskLimit   Limit = "disk"   // the file system of the state directory or the spill file
)

// A Room is the space that a limit leaves on one host, in bytes.
type Room struct {
	Limit      Limit
	Host       string
	Used, Free int64   // Used is 0 for a disk, which other programs use, too
	Growth     float64 // bytes a second by which Free has lately fallen
}

// left returns the seconds until the room is used up. They are infinite if it does not shrink.
func (r *Room) left() float64 { return float64(max(1, r.Free)) / r.Growth }

const (
	nearShare = 0.8
	// A disk is nearly full below fullDisk, and below lowDisk if that lasts less than an hour.
	fullDisk, lowDisk = 16 << 20, 1 << 30
)

func (r *Room) isNear() bool {
	if r.Limit == DiskLimit {
		return r.Free < fullDisk || r.Free < lowDisk && r.left() < time.Hour.Seconds()
	}
	return Share(r.Used, max(1, r.Used+r.Free)) >= nearShare
}

// findRooms finds the limits that are near. For each it names the host with the least space.
func (j *judge) findRooms() {
	for _, limit := range []Limit{MemoryLimit, PinnedLimit, SpillLimit, DiskLimit} {
		at := -1
		for i, r := range j.Rooms {
			if r.Limit == limit && r.isNear() && (at < 0 || r.Free < j.Rooms[at].Free) {
				at = i
			}
		}
		if at >= 0 {
			f := Finding{Kind: NearLimit, Task: -1, Other: at, Name: string(limit)}
			if limit != DiskLimit {
				f.Step = j.Past.Growing
			}
			j.add(noVerdict, Warning, f)
		}
	}
}

var limitWords = map[Limit]struct{ title, what, remedy string }{
	MemoryLimit: {
		"its state nears its limit in memory (-memory)", "State",
		"more memory (-memory), a disk for the state (-disk)",
	},
	PinnedLimit: {
		"its state nears its limit in memory (-memory)", "State that cannot go to the disk",
		"more memory (-memory)",
	},
	SpillLimit: {
		"its state nears its limit on the disk (-disk)", "State on the disk", "a higher limit (-disk)",
	},
	DiskLimit: {
		"the disk of its state is nearly full", "",
		"more space on the disk of the state (-state) and of the spill file (-spill-dir), or " +
			"fewer savepoints (the command checkpoints)",
	},
}

func roomTitle(v view) string { return limitWords[v.Rooms[v.Other].Limit].title }

func roomText(v view) (evidence, remedy string) {
	r, where := &v.Rooms[v.Other], ""
	if r.Host != "" {
		where = " on " + r.Host
	}
	words := limitWords[r.Limit]
	evidence = fmt.Sprintf("%s takes %s of the %s that it may have%s.", words.what, Bytes(r.Used),
		Bytes(r.Used+r.Free), where)
	if r.Limit == DiskLimit {
		evidence = fmt.Sprintf("The disk%s has %s left.", where, Bytes(r.Free))
	} else {
		words.remedy += ", or less state: " + say("a TTL, or fewer keys")
	}
	const year = 365 * 24 * time.Hour
	if r.left() > year.Seconds() {
		return evidence + " It hardly grows at present. At the limit the job stops.", words.remedy
	}
	evidence += fmt.Sprintf(" It grows by %s a minute", Bytes(int64(60*r.Growth)))
	if v.Step != "" {
		evidence += fmt.Sprintf(", most in %q", v.Step)
	}
	left := roughly(time.Duration(r.left() * float64(time.Second)))
	return fmt.Sprintf("%s. At this rate the job stops in %s.", evidence, lasting(left)), words.remedy
}
