package command

import (
	"strings"
	"testing"
)

func TestWarningOfUnsafeGo(t *testing.T) {
	for built, warns := range map[string]bool{
		"go1.27rc1": true, "go1.27.0": true, "go1.27.1": true,
		"go1.27.2": false, "go1.28rc1": false, "devel +abc": false,
	} {
		got := goVersionWarning(built)
		if (got != "") != warns || warns && !strings.Contains(got, built) {
			t.Errorf("built with %s: got %q, want a warning: %v", built, got, warns)
		}
	}
}
