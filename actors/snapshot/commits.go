package snapshot

import "slices"

// The methods in this file accept a nil manifest. Their results share the segments with it.

// HasOutput reports whether sinks have output to commit for the checkpoint.
func (m *Manifest) HasOutput() bool {
	return slices.ContainsFunc(m.commits(), func(c PendingCommit) bool { return !c.IsEmpty })
}

// OpenTokens returns the tokens of [Manifest.Committed].
func (m *Manifest) OpenTokens() (tokens [][]byte) {
	for _, c := range m.Committed().commits() {
		tokens = append(tokens, c.Token)
	}
	return tokens
}

// Committed returns the manifest for a checkpoint that sinks have committed. It has tokens only for the output that
// stays open or is queued, which the attempt that resumes from it must finish.
func (m *Manifest) Committed() *Manifest { return m.withCommits(unfinished) }

// unfinished returns the tokens of a task for the output that stays open or queued after their commit.
func unfinished(all []PendingCommit) (left []PendingCommit) {
	for i, c := range all { // the last token of a writer names all its open output
		isLast := !slices.ContainsFunc(all[i+1:], func(later PendingCommit) bool { return later.Step == c.Step })
		if c.IsQueued {
			left = append(left, c)
		} else if isLast && len(c.Open) > 0 {
			c.Token, c.IsEmpty = c.Open, true
			left = append(left, c)
		}
	}
	return left
}

// AfterStop returns the manifest in which some steps have only the tokens that a clean stop of the running flow would
// probably leave.
func (m *Manifest) AfterStop(isChosen func(step string) bool) *Manifest {
	return m.withCommits(func(all []PendingCommit) []PendingCommit {
		kept := slices.DeleteFunc(slices.Clone(all), func(c PendingCommit) bool { return isChosen(c.Step) })
		return append(kept, slices.DeleteFunc(unfinished(all), func(c PendingCommit) bool {
			return !isChosen(c.Step) || c.IsQueued && !c.IsOverdue
		})...)
	})
}

// Recovered returns the manifest for a checkpoint by which an attempt has recovered its sinks. It has tokens only for
// queued output.
func (m *Manifest) Recovered() *Manifest {
	return m.withCommits(func(all []PendingCommit) (left []PendingCommit) {
		for _, c := range all {
			if c.IsQueued {
				left = append(left, c)
			}
		}
		return left
	})
}

// withCommits returns a manifest in which each task has a part of its tokens.
func (m *Manifest) withCommits(keep func([]PendingCommit) []PendingCommit) *Manifest {
	if len(m.commits()) == 0 {
		return m
	}
	c := *m
	c.Tasks, c.PreviousOutputs, c.Progress = slices.Clone(m.Tasks), slices.Clone(m.PreviousOutputs), nil
	for i := range c.Tasks {
		c.Tasks[i].Commits = keep(c.Tasks[i].Commits)
	}
	for _, p := range m.Progress {
		if c.HasQueued(p.Step) {
			c.Progress = append(c.Progress, p)
		}
	}
	for i, o := range c.PreviousOutputs { // a sink can still notice that its service has lost the output
		if m.HasTokens(o.Step) && !c.HasTokens(o.Step) {
			c.PreviousOutputs[i].Checkpoint = m.ID
		}
	}
	return &c
}

// HasTokens reports whether the checkpoint has tokens of a step.
func (m *Manifest) HasTokens(step string) bool { return m.TokensOf(step) != nil }

// HasQueued reports whether a step may have unsent output although the checkpoint is committed.
func (m *Manifest) HasQueued(step string) bool {
	return slices.ContainsFunc(m.commits(), func(c PendingCommit) bool { return c.Step == step && c.IsQueued })
}

// TokensOf returns the tokens of a step, in the order of the tasks.
func (m *Manifest) TokensOf(step string) (tokens [][]byte) {
	for _, c := range m.commits() {
		if c.Step == step {
			tokens = append(tokens, c.Token)
		}
	}
	return tokens
}

func (m *Manifest) commits() (all []PendingCommit) {
	if m == nil {
		return nil
	}
	for i := range m.Tasks {
		all = append(all, m.Tasks[i].Commits...)
	}
	return all
}
