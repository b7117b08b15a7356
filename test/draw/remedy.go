package draw

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

var (
	copyCommand   = regexp.MustCompile(`(?m)^ +cp -- .*\.pending'?`)
	repeatedFiles = regexp.MustCompile(`move away all files of checkpoints after (\d+)|remove that output`)
	checkpointOf  = regexp.MustCompile(`-\d{4,}-(\d{8,})-`)
)

// followRemedy follows the remedy in the error of a refused start, and reports whether it could.
func (d *Directory) followRemedy(refusal error) bool {
	if _, err := d.read(); err != nil || !strings.Contains(refusal.Error(), d.Path) {
		return false
	}
	if commands := copyCommand.FindAllString(refusal.Error(), -1); commands != nil {
		return exec.Command("sh", "-ec", strings.Join(commands, "\n")).Run() == nil
	}
	found := repeatedFiles.FindStringSubmatch(refusal.Error())
	if found == nil {
		return false
	}
	after, _ := strconv.Atoi(found[1])
	return d.removeAfter(after) == nil
}

// removeAfter removes the files of checkpoints after one. Their records no longer count as output.
func (d *Directory) removeAfter(checkpoint int) error {
	for path := range d.seen {
		if n, _ := strconv.Atoi(checkpointOf.FindStringSubmatch(filepath.Base(path))[1]); n > checkpoint {
			if err := os.Remove(path); err != nil {
				return err
			}
		}
	}
	clear(d.seen)
	d.events = nil
	return nil
}
