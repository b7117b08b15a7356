package command

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// The flags of Flyball and the parameters of a flow share the command line and the environment. A flow must not stop
// working because a later release of Flyball has a new flag with the name of one of its parameters. Therefore the flags
// of the first release are listed here, and these lists never change. All other flags give way to a parameter:
//
//   - If a parameter has the flag's name, the flag is only available as -flyball.NAME, a name for flags only.
//   - FLYBALL__NAME always sets the flag, and no parameter. FLYBALL_NAME sets it unless the program has a parameter
//     with the name.
var (
	// runNames are flags that a flow's parameters cannot have.
	runNames = strings.Fields(`help h format flow state parallelism governor latency recovery memory batch
		batch-checkpoint interval timeout retain from drop-state restart-attempts restart-backoff credits credit-bytes
		linger stop-timeout http picture log-level log-format quiet`)
	// clusterNames are flags of nodes and of commands that send requests to nodes. A parameter may have such a name,
	// but the environment variable FLYBALL_NAME does not set it.
	clusterNames = strings.Fields(`name listen peers join server bootstrap-expect advertise zone copies copies-dir
		network udp gossip-keys data cluster ca cert key insecure token to o`)
	// nodeNames are flags that have another meaning for a node than for a job. Jobs that are submitted on a node's
	// machine must not read the node's environment variables for them.
	nodeNames = []string{"memory", "log-level", "log-format"}
)

// reserved is a prefix for names of flags that no parameter can have.
const reserved = "flyball."

// givesWay reports whether a parameter can take the name of a flag of Flyball.
func givesWay(name string) bool {
	return !slices.Contains(runNames, name) && !slices.Contains(clusterNames, name)
}

// variable returns the name of a flag's environment variable with the given prefix.
func variable(prefix, name string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// variables returns the names of the environment variables that set the flag. The first one with a value wins. Taken
// is as for [fromEnv].
func (p *param) variables(taken ...string) (list []string) {
	if !p.ofFlow {
		short := variable("FLYBALL_", p.name)
		if !givesWay(p.name) {
			return []string{short}
		}
		list = []string{variable("FLYBALL__", p.name)}
		if !slices.ContainsFunc(taken, func(name string) bool { return variable("FLYBALL_", name) == short }) {
			list = append(list, short)
		}
		return list
	}
	for _, name := range p.names() {
		list = append(list, variable("FLYBALL_PARAM__", name))
		if !slices.Contains(clusterNames, name) {
			list = append(list, variable("FLYBALL_", name))
		}
	}
	return list
}

// fromEnv sets flags from the environment. Values on the command line replace them later. Taken has the names of the
// program's parameters.
func fromEnv(params []*param, lookup func(string) string, taken ...string) error {
	for _, p := range params {
		for _, name := range p.variables(taken...) {
			text := lookup(name)
			if text == "" {
				continue
			}
			if err := p.Set(text); p.gotSecret {
				return usagef("environment variable %s=…: %w", name, err)
			} else if err != nil {
				return usagef("environment variable %s=%q: %w", name, text, err)
			}
			p.set = false // by the command line
			break
		}
	}
	return nil
}

// takenNames returns the names of the parameters of all flows and commands of the program.
func (o Options) takenNames() (names []string) {
	for _, f := range o.Flows {
		_, params, _ := flowParams(f) // the error comes when the flow is used
		names = append(names, namesOf(params)...)
	}
	for _, c := range o.Commands {
		if t := reflect.TypeOf(c.Flags); t != nil && t.Kind() == reflect.Pointer {
			params, _ := paramsOf(reflect.New(t.Elem()).Interface()) // likewise
			names = append(names, namesOf(params)...)
		}
	}
	return names
}

func namesOf(params []*param) (names []string) {
	for _, p := range params {
		names = append(names, p.names()...)
	}
	return names
}

// hideNodeVariables returns a lookup of environment variables for jobs, which hides the variables in nodeNames.
func hideNodeVariables(lookup func(string) string) func(string) string {
	return func(name string) string {
		if slices.ContainsFunc(nodeNames, func(n string) bool { return variable("FLYBALL_", n) == name }) {
			return ""
		}
		return lookup(name)
	}
}

// ignoredVariables returns a warning for each environment variable that set a flag in the first release and no longer
// does, unless the flag has another value. Job is true for a flow that is submitted to a cluster, and false for one
// that runs here.
func (i *invocation) ignoredVariables(lookup func(string) string, job bool) (warnings []string) {
	for _, p := range i.flowFlags {
		name := variable("FLYBALL_", p.name)
		if slices.Contains(clusterNames, p.name) && lookup(name) != "" && len(p.given) == 0 {
			warnings = append(warnings, fmt.Sprintf("%s is for nodes and no longer sets -%s of flow %s; set %s",
				name, p.name, i.flow.Name(), p.variables()[0]))
		}
	}
	memory := selectParams(i.settingFlags, "memory")[0]
	if job && lookup("FLYBALL_MEMORY") != "" && len(memory.given) == 0 {
		warnings = append(warnings, "FLYBALL_MEMORY is for nodes and no longer sets the goal of a job; set -memory")
	}
	return warnings
}
