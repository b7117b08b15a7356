package command

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// identity returns the job of a run. A job with a name stays the same when its parameters change.
func (i *invocation) identity() operator.Job {
	if i.settings.Job != "" || i.params == nil {
		return operator.Job{Name: i.settings.Job}
	}
	if script, ok := i.params.(*scriptParams); ok {
		return operator.Job{Name: jobNameOf(script.File), Variant: variantOf(script.Text)}
	}

	// Defaults are left out, so a release may add parameters. Invalid tags have been refused by now.
	var values []string
	_ = withDefaults(reflect.ValueOf(i.params).Elem(), func(p *param, def reflect.Value) error {
		if !reflect.DeepEqual(p.value.Interface(), def.Interface()) {
			values = append(values, p.name+"="+p.String())
		}
		return nil
	})
	slices.Sort(values)
	return operator.Job{Variant: variantOf(values...)}
}

// variantOf returns a hash of some values, or "" for none.
func variantOf(values ...string) string {
	if len(values) == 0 {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", values)))
}
