package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An invocation is a flow with the flags for one run of it.
type invocation struct {
	flow         *dataflow.Flow // nil if none has been chosen
	settings     settings       // Flyball's flags
	params       any            // the flow's parameters
	settingFlags []*param       // the fields of settings
	flowFlags    []*param       // the fields of params
}

// newInvocation returns an invocation of f, which may be nil, with the values that the environment sets. Taken is
// as for [fromEnv], and need not have the parameters of f.
func newInvocation(f *dataflow.Flow, env func(string) string, taken ...string) (i *invocation, err error) {
	i = &invocation{flow: f}
	if f != nil {
		i.settings.setDefaultGoals(f.Goals())
	}
	if i.settingFlags, err = paramsOf(&i.settings); err != nil {
		return i, err
	}
	if f != nil {
		if i.params, i.flowFlags, err = flowParams(f); err != nil {
			return i, err
		}
	}
	if isScript(i.params) {
		i.setScriptDefaults()
	}
	taken = append(namesOf(i.flowFlags), taken...)
	return i, cmp.Or(fromEnv(i.settingFlags, env, taken...), fromEnv(i.flowFlags, env))
}

// flags returns the flags of the flow and of Flyball, without the excluded flags of Flyball.
func (i *invocation) flags(excluded ...string) []cli.Flag {
	var list []cli.Flag
	if len(i.flowFlags) > 0 {
		list = flags(i.flowFlags, "Flow "+i.flow.Name())
	}
	own := slices.DeleteFunc(slices.Clone(i.settingFlags), func(p *param) bool {
		return slices.Contains(excluded, p.name)
	})
	return append(list, i.yieldingFlags(own, general)...)
}

// yieldingFlags returns flags of Flyball. Where the flow has a parameter with the same name, the parameter keeps it.
func (i *invocation) yieldingFlags(params []*param, heading string) []cli.Flag {
	return flagsYielding(i.flowFlags, params, heading)
}

// build checks the flags and builds the flow. Relative paths in the flow start at dir.
func (i *invocation) build(dir string) (*plan.Graph, error) {
	if i.settings.Governor != governorPolicy {
		// The other policies have no goals. Drop the flow's goals; check refuses goals that the user has set.
		for _, p := range selectParams(i.settingFlags, "latency", "recovery", "memory", "disk") {
			if !p.set {
				p.value.SetZero()
			}
		}
	}
	if err := i.settings.check(); err != nil {
		return nil, &usageError{err}
	}
	p, ok := i.params.(*scriptParams)
	if !ok {
		return i.flow.In(dir).Build(i.params)
	}
	g, err := i.flow.In(dir).WithPlanner(p.Planner).Build(p)
	return g, cmp.Or(errors.Unwrap(err), err) // the mistakes name their file, and need no heading
}

// arguments returns the flags that were set, as "name=value". Another process applies them with
// [invocation.setArguments].
func (i *invocation) arguments() (list []string) {
	for _, p := range slices.Concat(i.flowFlags, i.settingFlags) {
		name := p.name
		if !p.ofFlow && slices.Contains(rightsFlags, name) {
			continue
		}
		if !p.ofFlow && givesWay(name) {
			name = reserved + name
		}
		for _, text := range p.given {
			list = append(list, name+"="+text)
		}
	}
	return list
}

// setArguments sets flags from the result of [invocation.arguments] in another process.
func (i *invocation) setArguments(arguments []string) error {
	for _, a := range arguments {
		name, text, _ := strings.Cut(a, "=")
		p := i.find(name)
		if p == nil {
			return fmt.Errorf("flow %s has no flag -%s", i.flow.Name(), name)
		}
		if err := p.Set(text); err != nil {
			return fmt.Errorf("flag -%s=%s: %w", name, text, err)
		}
	}
	return nil
}

// find returns the flag with the given name, or nil. The flow's parameters are also found by their earlier names.
func (i *invocation) find(name string) *param {
	ownName, isReserved := strings.CutPrefix(name, reserved)
	for _, p := range slices.Concat(i.flowFlags, i.settingFlags) {
		if p.ofFlow {
			if slices.Contains(p.names(), name) {
				return p
			}
		} else if p.name == ownName && (isReserved || !givesWay(ownName)) {
			return p
		}
	}
	return nil
}

// inherit applies flags that stood before the name of the command, unless they were set again after it.
func (i *invocation) inherit(before []*param) error {
	for _, p := range slices.Concat(i.flowFlags, i.settingFlags) {
		from := slices.IndexFunc(before, func(q *param) bool {
			return q.set && q.name == p.name && q.ofFlow == p.ofFlow
		})
		if from < 0 || p.set {
			continue
		}
		for _, text := range before[from].given {
			if err := p.Set(text); err != nil {
				return usagef("-%s: %w", p.name, err)
			}
		}
	}
	return nil
}
