package catalog

import (
	"fmt"
	"slices"
)

// A provider runs managed servers, which forbid ALTER SYSTEM.
type provider struct {
	role     string // that only its servers have
	settings string // where its users change settings
	logical  string // the step that sets wal_level, if that has another name
}

var providers = []provider{
	{"rds_superuser", "in the parameter group", "set rds.logical_replication = 1"},
	{"alloydbsuperuser", "in the database flags", "set alloydb.logical_decoding = on"},
	{"cloudsqlsuperuser", "in the database flags", "set cloudsql.logical_decoding = on"},
	{"azure_pg_admin", "in the server parameters", ""},
	{"neon_superuser", "in the settings of the project", "enable logical replication"},
	{"supabase_admin", "with supabase postgres-config update", ""},
}

// rdsReplication is the role that takes the place of the attribute REPLICATION on Amazon RDS.
const rdsReplication = "rds_replication"

// providerRoles returns the roles on which remedies depend.
func providerRoles() []string {
	roles := []string{rdsReplication}
	for _, p := range providers {
		roles = append(roles, p.role)
	}
	return roles
}

// settingRemedy says how to change a setting that needs a restart.
func (s *Server) settingRemedy(name string, value any) string {
	step := fmt.Sprintf("set %s = %v", name, value)
	for _, p := range providers {
		if !slices.Contains(s.ProviderRoles, p.role) {
			continue
		}
		if name == "wal_level" && p.logical != "" {
			step = p.logical
		}
		return step + " " + p.settings + ", and restart the server"
	}
	return fmt.Sprintf("change %s and restart the server. If it is managed, use the provider's console; "+
		"otherwise run: ALTER SYSTEM SET %[1]s = %v", name, value)
}

// refuseWALLevel returns the error for a server without logical replication. It also names a missing right to use that,
// which would otherwise show only after the restart.
func (s *Server) refuseWALLevel() error {
	err := refuse("the server has wal_level = %s; %s", s.WALLevel, s.settingRemedy("wal_level", "logical"))
	if s.MayReplicate || len(s.ProviderRoles) > 0 { // providers have their own ways to grant it
		return err
	}
	return refuse("%w\n%w", s.RefuseUser(), err)
}

// RefuseUser returns the error for a user that may not open replication connections.
func (s *Server) RefuseUser() error {
	return fmt.Errorf("user %s may not use replication; run: %s", s.User, s.replicationGrant())
}

// IsRDS reports whether the server is one of Amazon RDS or Aurora.
func (s *Server) IsRDS() bool { return slices.Contains(s.ProviderRoles, rdsReplication) }

// replicationGrant returns the statement that lets the user open replication connections.
func (s *Server) replicationGrant() string {
	if s.IsRDS() {
		return "GRANT " + rdsReplication + " TO " + s.User
	}
	return "ALTER ROLE " + s.User + " REPLICATION"
}
