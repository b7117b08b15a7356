package command

import (
	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// readToken returns the token that a flag with a name has or refers to.
func readToken(name, flag string) (string, error) {
	var ref secret.Ref
	if flag == "" || ref.UnmarshalText([]byte(flag)) != nil {
		return flag, nil
	}
	token, err := ref.Value()
	switch {
	case err != nil:
		return "", usagef("%s: %w", name, err)
	case token == "": // a server would answer everybody
		return "", usagef("%s: secret %s is empty; put the token there", name, ref)
	}
	return token, nil
}

// tokenFlag returns the flag -token of commands that ask a server, and of run.
func (a *app) tokenFlag() *param { return selectParams(a.clusterFlags, "token")[0] }

// serverGuard returns the guard of -http. Only the command line sets its tokens: FLYBALL_TOKEN is for clusters, and
// programs that have run beside one stay open to their monitors.
func (a *app) serverGuard() (g access.Guard, err error) {
	s := &a.settings
	token, err := explicitToken(a.tokenFlag())
	if err != nil {
		return g, err
	}
	limits := access.Limits{Inspect: s.Inspect, ReadOnly: s.ReadOnly}
	if limits.ViewToken, err = explicitToken(selectParams(a.settingFlags, "view-token")[0]); err != nil {
		return g, err
	}
	if limits.ReadToken, err = explicitToken(selectParams(a.settingFlags, "read-token")[0]); err != nil {
		return g, err
	}
	g, err = newGuard(token, limits)
	g.Hosts = append([]string{s.HTTP}, s.AllowHost...)
	return g, err
}

// explicitToken returns the value of a token's flag if the command line sets it, and otherwise "".
func explicitToken(flag *param) (string, error) {
	switch {
	case !flag.set:
		return "", nil
	case flag.value.IsZero():
		return "", usagef("-%s is empty; give a token, env:NAME or @FILE", flag.name)
	}
	return flag.value.String(), nil
}

// newGuard returns a guard with the tokens that the flags have or refer to.
func newGuard(token string, flags access.Limits) (g access.Guard, err error) {
	g.Limits = flags
	if g.Token, err = readToken("-token", token); err != nil {
		return g, err
	}
	if g.ViewToken, err = readToken("-view-token", flags.ViewToken); err != nil {
		return g, err
	}
	if g.ReadToken, err = readToken("-read-token", flags.ReadToken); err != nil {
		return g, err
	}
	switch {
	case g.ViewToken != "" && g.ViewToken == g.Token:
		return g, usagef("-view-token is the same as -token, which allows everything; choose another one")
	case g.ReadToken != "" && g.ReadToken == g.Token:
		return g, usagef("-read-token is the same as -token, which allows everything; choose another one")
	case g.ReadToken != "" && g.ReadToken == g.ViewToken:
		return g, usagef("-read-token is the same as -view-token, which has other rights; choose another one")
	}
	return g, nil
}

// rightsFlags limit the clients of a server. They are no arguments of a job, which are stored and shown.
var rightsFlags = []string{"view-token", "read-token", "inspect", "read-only"}
