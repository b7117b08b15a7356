package dataflow

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// markSecrets sets the field HasSecrets of the steps, and warns of tags that fail to mark a secret.
func (g *Graph) markSecrets() {
	var warned []string
	emits := make([]bool, len(g.plan.Steps))
	for i, s := range g.plan.Steps {
		for _, shape := range s.Outputs {
			if shape == nil {
				continue
			}
			t := recordType(shape)
			emits[i] = emits[i] || render.HasSecret(t)
			for _, field := range render.MisspelledSecrets(t) {
				if !slices.Contains(warned, field) {
					warned = append(warned, field)
					g.warn(s.Name, s.At, fmt.Sprintf(`the tag of %s does not make it a secret; write `+
						`flyball:"secret", or flyball:"OldName,secret"`, field))
				}
			}
		}
		s.HasSecrets = emits[i] && s.Source != nil
		for _, in := range s.Inputs {
			s.HasSecrets = s.HasSecrets || emits[in.From] && s.Sink != nil
			// A source of several tables has one type of record for all. The steps behind it have those of the rows.
			if from := g.plan.Steps[in.From]; emits[i] && from.Source != nil {
				from.HasSecrets = true
			}
		}
	}
}

func recordType(shape operator.Shape) reflect.Type {
	b := shape.New()
	defer b.Release()
	return operator.ViewOf(b).Value.Reflect()
}
