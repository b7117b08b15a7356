package scan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
)

// Problems describes the files and directories that a listing could not read.
type Problems struct {
	Count int
	first []error
}

// maxProblems limits the number of problems that are reported one by one.
const maxProblems = 100

func (p *Problems) add(err error) {
	p.Count++
	if len(p.first) < maxProblems {
		p.first = append(p.first, err)
	}
}

// Errors returns an error for each of the first problems, and one for all others.
func (p Problems) Errors() []error {
	errs := slices.Clone(p.first)
	if more := p.Count - len(errs); more > 0 {
		errs = append(errs, fmt.Errorf("%d more files and directories cannot be read", more))
	}
	return errs
}

// Problems returns the problems of the latest listing. It waits for the first listing if there was none.
func (s *Scanner) Problems(ctx context.Context) (Problems, error) {
	select {
	case <-s.listed:
	case <-ctx.Done():
		return Problems{}, ctx.Err()
	}
	return s.LatestProblems(), nil
}

// LatestProblems is [Scanner.Problems] without waiting.
func (s *Scanner) LatestProblems() Problems {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problems
}

// A failure is an error of a file that could be opened, but not read.
type failure struct {
	err error
	at  time.Time
}

// retryFailed is the time after which such a file is tried again.
const retryFailed = time.Minute

// Fail reports that the content of a file could not be read. For a while the file is then a problem
// of the listings, and gets no new version. Any goroutine may call Fail.
func (s *Scanner) Fail(file string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures[journal.KeyOf(file)] = failure{err, s.Watch.Now()}
}

// forgetFailures removes the failures that are over, also those of files that no listing will find again.
func (s *Scanner) forgetFailures() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.Watch.Now()
	maps.DeleteFunc(s.failures, func(_ journal.Key, f failure) bool { return now.Sub(f.at) >= retryFailed })
}

// recentFailure returns the error that was passed to Fail, until the file is to be tried again.
func (s *Scanner) recentFailure(file string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures[journal.KeyOf(file)].err
}
