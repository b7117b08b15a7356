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

// describe returns the kind and its lengths, such as "tumbling 1h0m0s". Stored state depends on the string.
func (s Spec) describe() string {
	switch s.Kind {
	case TumblingKind:
		return fmt.Sprintf("tumbling %v", s.Size)
	case SlidingKind:
		return fmt.Sprintf("sliding %v/%v", s.Size, s.Slide)
	case SessionKind:
		return fmt.Sprintf("session %v", s.Gap)
	case GlobalKind:
		return "global"
	case CalendarKind:
		return fmt.Sprintf("calendar %v in %s", s.Unit, s.Zone)
	case CumulativeKind:
		return fmt.Sprintf("cumulative %v/%v", s.Size, s.Slide)
	}
	return ""
}

// checkLengths returns what is wrong with the kind and its lengths.
func (s Spec) checkLengths() error {
	switch s.Kind {
	case TumblingKind, SlidingKind, CumulativeKind:
		if s.Size <= 0 || s.Slide <= 0 {
			return fmt.Errorf("window: size %v and slide %v must be positive; make the Spec with window.Tumbling, "+
				"Sliding, Session or Global", s.Size, s.Slide)
		}
		if s.Kind != SlidingKind && s.Size%s.Slide != 0 {
			return fmt.Errorf("window: size %v is not a multiple of the slide %v", s.Size, s.Slide)
		}
	case SessionKind:
		if s.Gap <= 0 {
			return fmt.Errorf("window: the session gap %v must be positive", s.Gap)
		}
	case GlobalKind:
	case CalendarKind:
		return checkCalendar(s)
	default:
		return fmt.Errorf("window: unknown kind %d", s.Kind)
	}
	return nil
}
