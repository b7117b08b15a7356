package command_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/cluster/command"
)

// TestConfigHasAllSettings keeps a new flag from being out of reach for a service.
func TestConfigHasAllSettings(t *testing.T) {
	ofProcess := []string{"Flow", "HTTP", "AllowHost", "Picture", "LogLevel", "LogFormat", "Quiet", "Verbose"}
	config := reflect.TypeFor[cluster.Config]()
	for f := range command.Settings.Fields() {
		if f.Name == "Job" {
			f.Name = "Name"
		}
		if own, ok := config.FieldByName(f.Name); !slices.Contains(ofProcess, f.Name) &&
			(!ok || own.Type.Kind() != f.Type.Kind()) {
			t.Errorf("cluster.Config has no field %s of type %v", f.Name, f.Type)
		}
	}
	for f := range config.Fields() {
		if _, ok := command.Settings.FieldByName(f.Name); !ok && f.Tag.Get("flag") != "-" && f.Name != "Token" {
			t.Errorf("Config.%s is no setting", f.Name)
		}
	}
}
