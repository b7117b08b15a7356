package place

import (
	"testing"
	"time"
)

func TestMet(t *testing.T) {
	for _, test := range []struct {
		lost []string
		age  time.Duration
		want bool
	}{
		{nil, 0, true}, {[]string{"a"}, 0, true},
		{[]string{"a", "b"}, 2 * time.Second, false}, {[]string{"a", "b"}, meetTime, true},
	} {
		if got := (Met{"a": true}).Knows(test.lost, test.age); got != test.want {
			t.Errorf("Knows(%v, %v) = %v, want %v", test.lost, test.age, got, test.want)
		}
	}
}
