package stats

import (
	"regexp"
	"strconv"
)

// failedStep matches the beginning of the error of a step.
var failedStep = regexp.MustCompile(`^(?:[^"]*flow "(?:[^"\\]|\\.)*": )?step ("(?:[^"\\]|\\.)*"): `)

// FailedStep returns the step that the text of a job's failure names, or "".
func FailedStep(failure string) string {
	m := failedStep.FindStringSubmatch(failure)
	if m == nil {
		return ""
	}
	step, _ := strconv.Unquote(m[1]) // "" after an error
	return step
}
