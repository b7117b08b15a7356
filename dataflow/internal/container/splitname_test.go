package container

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestDescribeSplit(t *testing.T) {
	const want = "a/b.parquet, section 3: row 17"
	p := payload{File: File{Name: "a/b.parquet", Version: "x"}, Extension: "parquet", Section: 2, End: 3}
	name, at := operator.DescribeSplit(&Source{}, p.split(), []byte(`{"section":2,"end":3,"row":17}`))
	if got := name + ": " + at; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
