package window

import "fmt"

// Kind is how a [Spec] cuts time.
type Kind int

// The kinds of windows.
const (
	TumblingKind Kind = iota
	SlidingKind
	SessionKind
	GlobalKind
	CalendarKind
	CumulativeKind
)

// A kind holds everything in which one kind of windows differs from the others. To add a kind, add a constant, a row in
// kinds, and a function such as [Tumbling] that makes the Spec.
type kind struct {
	// describe returns the kind and its lengths, such as "tumbling 1h0m0s". Stored state depends on the string.
	describe func(s Spec) string
	// check returns what is wrong with the lengths.
	check func(s Spec) error
	// overlapping windows share records. Each window is combined from panes, one for each slide.
	overlapping bool
	// growing windows have bounds that depend on their records, and two of them may become one.
	growing bool
	// endless windows cover all time. Their records need no event time, and they close with the input.
	endless bool
}

var kinds = [...]kind{
	TumblingKind: {
		describe: func(s Spec) string { return fmt.Sprintf("tumbling %v", s.Size) },
		check:    checkSlide,
	},
	SlidingKind: {
		describe:    func(s Spec) string { return fmt.Sprintf("sliding %v/%v", s.Size, s.Slide) },
		check:       checkSlide,
		overlapping: true,
	},
	SessionKind: {
		describe: func(s Spec) string { return fmt.Sprintf("session %v", s.Gap) },
		check:    checkGap,
		growing:  true,
	},
	GlobalKind: {
		describe: func(Spec) string { return "global" },
		check:    func(Spec) error { return nil },
		endless:  true,
	},
	CalendarKind: {
		describe: func(s Spec) string { return fmt.Sprintf("calendar %v in %s", s.Unit, s.Zone) },
		check:    checkCalendar,
	},
	CumulativeKind: {
		describe:    func(s Spec) string { return fmt.Sprintf("cumulative %v/%v", s.Size, s.Slide) },
		check:       checkSlide,
		overlapping: true,
	},
}

var unknownKind = kind{
	describe: func(Spec) string { return "" },
	check:    func(s Spec) error { return fmt.Errorf("window: unknown kind %d", s.Kind) },
}

// kind returns the row of the Spec's kind.
func (s Spec) kind() *kind {
	if s.Kind < 0 || int(s.Kind) >= len(kinds) {
		return &unknownKind
	}
	return &kinds[s.Kind]
}

func checkSlide(s Spec) error {
	switch {
	case s.Size <= 0 || s.Slide <= 0:
		return fmt.Errorf("window: size %v and slide %v must be positive; make the Spec with window.Tumbling, "+
			"Sliding, Session or Global", s.Size, s.Slide)
	case s.Kind != SlidingKind && s.Size%s.Slide != 0:
		return fmt.Errorf("window: size %v is not a multiple of the slide %v", s.Size, s.Slide)
	}
	return nil
}

func checkGap(s Spec) error {
	if s.Gap <= 0 {
		return fmt.Errorf("window: the session gap %v must be positive", s.Gap)
	}
	return nil
}
