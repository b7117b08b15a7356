package actors

import (
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A layout has the parts of a job that change while it runs. The running attempt has it or moves to it, and the next
// one starts with it. A job replaces its layout as a whole.
type layout struct {
	// hosts has the names by index. The name is "" if the host has left the running attempt.
	hosts       []string
	barred      int // number of hosts at the end of the list that began without tasks; see [Epoch.IsBarred]
	parallelism int
	plan        *plan.Plan // at that parallelism
	bound       Bound
	shares      int              // the number of processes that bound is for
	assignment  *plan.Assignment // nil before the first attempt
	isMoved     bool             // a change has made the assignment, and not [Config.Assign]
	needsSpread bool             // a host has joined since the tasks were last spread
}

// Plan returns the plan that the job runs.
func (j *Job) Plan() *plan.Plan { return j.layout.Load().plan }

// Bound returns the memory that the job may use in this process.
func (j *Job) Bound() Bound { return j.layout.Load().bound }

// Parallelism returns the number of subtasks that the steps without a number of their own have or move to.
func (j *Job) Parallelism() int { return j.layout.Load().parallelism }

// Hosts returns the names of the job's hosts, this one first.
func (j *Job) Hosts() []string { return append([]string{j.host.Name}, j.otherHosts()...) }

// NeedsSpread reports whether a host has joined the job since its tasks were last spread over all hosts.
func (j *Job) NeedsSpread() bool { return j.layout.Load().needsSpread }

// otherHosts returns the names of the job's hosts except this one.
func (j *Job) otherHosts() []string {
	return slices.DeleteFunc(slices.Clone(j.layout.Load().hosts), func(name string) bool {
		return name == "" || name == j.host.Name
	})
}

// Assignment returns a copy of the assignment that the job has or moves to, and the names of the hosts that its tasks
// refer to. The name of a host that has left is "". Before the first attempt the assignment is nil.
func (j *Job) Assignment() (a *plan.Assignment, hosts []string) {
	l := j.layout.Load()
	if l.assignment == nil {
		return nil, nil
	}
	return l.assignment.Clone(), l.hosts
}

// updateLayout replaces the layout by a copy that f has changed, unless f fails.
func (j *Job) updateLayout(f func(l *layout) error) error {
	j.updating.Lock()
	defer j.updating.Unlock()
	l := *j.layout.Load()
	if err := f(&l); err != nil {
		return err
	}
	j.layout.Store(&l)
	return nil
}

// restartLayout returns the layout of the next attempt. Its hosts are numbered again, this one first and barred ones
// last, and so are its tasks.
func (j *Job) restartLayout() (next layout, err error) {
	err = j.updateLayout(func(l *layout) error {
		var working, barred []string
		for _, name := range j.Hosts() {
			if j.cfg.isBarred(name) {
				barred = append(barred, name)
			} else {
				working = append(working, name)
			}
		}
		hosts := slices.Concat(working, barred)
		switch {
		case l.isMoved:
			l.assignment = l.assignment.OnHosts(indexesIn(l.hosts, hosts)).Restart()
		case j.cfg.Assign != nil:
			l.assignment = j.cfg.Assign(l.plan, len(working))
		default: // until the checkpoint is known; see followState
			l.assignment = plan.Assign(l.plan, len(working))
		}
		l.hosts, l.barred = hosts, len(barred)
		l.fitBound(j.cfg.on(hosts))
		next = *l
		return operator.Permanent(l.assignment.Validate(l.plan, len(hosts)))
	})
	return next, err
}

// indexesIn returns for each name its index in another list, or -1.
func indexesIn(names, list []string) []int {
	index := make([]int, len(names))
	for i, name := range names {
		index[i] = slices.Index(list, name)
	}
	return index
}

// apply changes the layout. It returns an error that wraps [ErrNotLive] if the change is valid, and tasks of the
// current plan cannot carry it out.
func (l *layout) apply(c Change, cfg Config) (notLive, err error) {
	usable := slices.DeleteFunc(slices.Clone(l.hosts), func(name string) bool {
		return len(l.hosts) > 1 && (name == "" || name == c.vacates || cfg.isBarred(name))
	})
	if len(usable) == 0 {
		return nil, errors.New("no other host is left for them")
	}
	before := l.plan
	next := l.assignment.OnHosts(indexesIn(l.hosts, usable))
	next.Version++

	if c.Parallelism > 0 && c.Parallelism != l.parallelism {
		if notLive, err = l.setParallelism(c.Parallelism, cfg.on(usable)); err != nil {
			return nil, err
		}
		resized, why := next.Resize(before, l.plan, len(usable))
		if why != nil {
			resized, notLive = plan.Assign(l.plan, len(usable)), errOtherShape
		}
		next = resized
	}
	if c.spreads {
		next, l.needsSpread = next.Spread(l.plan, len(usable)), false
	}
	next = next.OnHosts(indexesIn(usable, l.hosts))

	if c.Owners != nil {
		if err := c.Owners(l.plan, next); err != nil {
			return nil, err
		}
	}
	if l.bound.Goal == 0 { // tasks keep their parts of a goal until the next attempt
		l.fitBound(cfg.on(usable))
	}
	l.assignment, l.isMoved = next, true
	return notLive, l.check(cfg)
}

// setParallelism compiles the plan for another parallelism. NotLive says that the running tasks would exceed the memory
// goal.
func (l *layout) setParallelism(n int, cfg Config) (notLive, err error) {
	cfg.Parallelism = n
	p, _, bound, err := fit(l.plan.Graph, cfg)
	if err != nil {
		return nil, err
	}
	if bound.Goal > 0 && n > l.parallelism {
		notLive = errOtherWindows
	}
	l.parallelism, l.plan, l.bound, l.shares = n, p, bound, cfg.processes()
	return notLive, nil
}

// fitBound lets the bound follow the number of hosts. If there is none, the next deployment says why.
func (l *layout) fitBound(cfg Config) {
	if cfg.processes() == l.shares {
		return
	}
	if _, bound, err := fitWindows(l.plan, cfg); err == nil {
		l.bound, l.shares = bound, cfg.processes()
	}
}

// check returns an error if a task is on a host that has left, or if a host would have no task to read the source that
// only it can read.
func (l *layout) check(cfg Config) error {
	if err := l.assignment.Validate(l.plan, len(l.hosts)); err != nil {
		return err
	}
	for _, v := range l.plan.Vertices {
		has := map[int]bool{}
		for _, t := range l.assignment.Vertices[v.ID].Tasks {
			has[t.Host] = true
		}
		s := l.plan.Graph.Steps[v.Steps[0]]
		isLocated := cfg.isApart() && s.Source != nil && operator.IsLocated(s.Source.Source)
		for i, name := range l.hosts {
			switch {
			case name == "" && len(l.hosts) > 1 && has[i]:
				return fmt.Errorf("step %q: a task would run on a host that has left", s.Name)
			case name != "" && isLocated && !has[i]:
				return fmt.Errorf("step %q: node %s has input of its own, and no task would read it", s.Name, name)
			}
		}
	}
	return nil
}
