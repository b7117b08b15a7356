package rival

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
)

// SlotName matches the slots of all releases: flyball_STATEjobKEY_STEP, and formerly flyball_STATE_STEP.
var SlotName = regexp.MustCompile(`^flyball_[a-z0-9]+_[0-9a-f]{8}$`)

var notName = regexp.MustCompile(`[^a-z0-9]`)

// SlotStem returns the common prefix of a state's slots.
func SlotStem(state string) string {
	return "flyball_" + notName.ReplaceAllString(strings.ToLower(state), "")
}

// SlotPrefixes returns the beginnings of names that only the slots of a state have.
func SlotPrefixes(state string) []string {
	return []string{SlotStem(state) + "_", SlotStem(state) + "job"}
}

// IsSlotOf reports whether a state has created a slot.
func IsSlotOf(slot, state string) bool {
	return slices.ContainsFunc(SlotPrefixes(state), func(prefix string) bool { return strings.HasPrefix(slot, prefix) })
}

// Slot returns the name for a new slot of a feed.
func (c Claim) Slot() string { return SlotStem(c.State) + c.slotSuffix() }

func (c Claim) slotSuffix() string {
	own, _ := c.keys()
	return fmt.Sprintf("job%08x_%08x", own, crc32.ChecksumIEEE([]byte(c.Step)))
}

// SlotsOfStep returns a regular expression for the slots that a step of a state has created as part of any job.
func SlotsOfStep(state, step string) string {
	return fmt.Sprintf("^%s(job[0-9a-f]{8})?_%08x$", SlotStem(state), crc32.ChecksumIEEE([]byte(step)))
}
