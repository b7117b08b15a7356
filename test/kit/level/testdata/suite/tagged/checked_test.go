//go:build invariants

package tagged

import "testing"

func TestChecked(t *testing.T) { t.Error("this file has no tag that selects tests") }
