package plan

import "encoding/json"

type (
	planJSON struct {
		Flow        string       `json:"flow"`
		Guarantee   string       `json:"guarantee"`
		ExactlyOnce bool         `json:"exactlyOnce"`
		Groups      int          `json:"keyGroups"`
		Fingerprint string       `json:"fingerprint"`
		Vertices    []vertexJSON `json:"vertices"`
		Edges       []edgeJSON   `json:"edges"`
		Warnings    []warnJSON   `json:"warnings"`
		Advice      []warnJSON   `json:"advice,omitempty"`
		Outside     []Outside    `json:"outside,omitempty"`
	}
	vertexJSON struct {
		ID          int        `json:"id"`
		Name        string     `json:"name"`
		Parallelism int        `json:"parallelism"`
		Steps       []stepJSON `json:"steps"`
	}
	stepJSON struct {
		Name string `json:"name"`
		Kind string `json:"kind"`
		File string `json:"file"`
		Line int    `json:"line"`
	}
	warnJSON struct {
		Step string `json:"step"`
		File string `json:"file"`
		Line int    `json:"line"`
		Text string `json:"text"`
	}
	edgeJSON struct {
		From         int    `json:"from"`
		To           int    `json:"to"`
		Step         string `json:"step"`
		Output       int    `json:"output"`
		Input        int    `json:"input"`
		Partitioning string `json:"partitioning"`
		Channels     int    `json:"channels"`
	}
)

// MarshalJSON returns the vertices with their steps, the edges between them, the warnings, the advice, and what steps
// keep outside checkpoints.
func (p *Plan) MarshalJSON() ([]byte, error) {
	doc := planJSON{
		Flow: p.Graph.Flow, Guarantee: p.Graph.Guarantee, ExactlyOnce: p.Graph.ExactlyOnce, Groups: p.Graph.Groups,
		Fingerprint: p.Fingerprint, Vertices: []vertexJSON{}, Edges: []edgeJSON{},
		Warnings: []warnJSON{}, Outside: KeptOutside(p.Graph),
	}
	for _, v := range p.Vertices {
		vj := vertexJSON{ID: v.ID, Name: v.Name, Parallelism: v.Parallelism}
		for _, i := range v.Steps {
			s := p.Graph.Steps[i]
			vj.Steps = append(vj.Steps, stepJSON{s.Name, s.Kind, s.At.File, s.At.Line})
		}
		doc.Vertices = append(doc.Vertices, vj)
	}
	for _, e := range p.Edges {
		doc.Edges = append(doc.Edges, edgeJSON{
			From: e.From.ID, To: e.To.ID, Step: p.Graph.Steps[e.Step].Name, Output: e.Port,
			Input: e.Input, Partitioning: e.Partitioning.String(), Channels: e.Channels(),
		})
	}
	for _, w := range p.Warnings {
		doc.Warnings = append(doc.Warnings, warnJSON{w.Step, w.At.File, w.At.Line, w.Text})
	}
	for _, a := range p.Graph.Advice {
		doc.Advice = append(doc.Advice, warnJSON{a.Step, a.At.File, a.At.Line, a.Text})
	}
	return json.Marshal(doc)
}
