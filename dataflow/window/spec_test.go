package window

import (
	"strings"
	"testing"
	"time"
)

func TestValidate(t *testing.T) {
	s := time.Second
	tests := []struct {
		spec Spec
		text string
		want string // part of the error, empty for none
	}{
		{Tumbling(s), "tumbling 1s", ""},
		{Sliding(4*s, 2*s).WithOffset(-s), "sliding 4s/2s offset -1s", ""},
		{Session(s).AllowLateness(s), "session 1s late 1s", ""},
		{Global(), "global", ""},
		{Spec{}, "tumbling 0s", "must be positive"},
		{Tumbling(-s), "tumbling -1s", "must be positive"},
		{Sliding(5*s, 2*s), "sliding 5s/2s", ""},
		{Cumulative(5*s, 2*s), "cumulative 5s/2s", "not a multiple of the slide 2s"},
		{Calendar(Day, "Mars/Olympus"), "calendar day in Mars/Olympus", "unknown time zone"},
		{Sliding(s, 2*s), "sliding 1s/2s", ""},
		{Session(0), "session 0s", "gap 0s must be positive"},
		{Tumbling(s).AllowLateness(-s), "tumbling 1s late -1s", "must not be negative"},
		{Spec{Kind: 9}, "", "unknown kind 9"},
		{Sliding(4*s, 2*s).ProcessingTime(), "sliding 4s/2s processing time", ""},
		{Session(s).ProcessingTime(), "session 1s processing time", ""},
		{Tumbling(s).ProcessingTime().AllowLateness(s), "tumbling 1s late 1s processing time",
			"leave out the allowed lateness 1s"},
		{Global().ProcessingTime(), "global processing time", "leave out ProcessingTime"},
	}
	for _, tt := range tests {
		if got := tt.spec.String(); got != tt.text {
			t.Errorf("got %q, want %q", got, tt.text)
		}
		err := tt.spec.Validate()
		if tt.want == "" && err != nil || tt.want != "" &&
			(err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%v: got error %v, want %q", tt.spec, err, tt.want)
		}
	}
}
