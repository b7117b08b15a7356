package operator

import (
	"context"
	"go/token"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPackageCommentListsHooks(t *testing.T) {
	text, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for role, name := range roleNames {
		var got, want []string
		item := regexp.MustCompile(`//   - ` + name + `: .*(\n//     .*)*`).FindString(string(text))
		for _, m := range regexp.MustCompile(`\[(\w+)\]`).FindAllStringSubmatch(item, -1) {
			got = append(got, m[1])
		}
		for _, h := range hooks {
			if h.roles&role != 0 && token.IsExported(h.Name()) {
				want = append(want, h.Name())
			}
		}
		slices.Sort(want)
		if item == "" || !slices.Equal(got, want) {
			t.Errorf("doc.go lists %v for a %s, want %v", got, name, want)
		}
	}
}

type (
	acking       struct{ Source }
	shortAck     struct{}
	misspelled   struct{}
	halfChecker  struct{}
	shortened    struct{}
	swapped      struct{}
	getter       struct{}
	withClient   struct{ *exec.Cmd }
	hiding       struct{ Source }
	showing      struct{ inner any }
	typedWrapper struct{}
	sealed       struct{ Source }
	holding      struct{ source Source }
	forwarding   struct{ first, second Buffered }
	bufferedAck  struct{ acking }
)

func (*acking) Committed(context.Context, uint64, []Committed) error   { return nil }
func (shortAck) Committed(context.Context, []Committed) error          { return nil }
func (misspelled) Commited(context.Context, uint64, []Committed) error { return nil }
func (halfChecker) CheckAppend() error                                 { return nil }
func (getter) Get(string) error                                        { return nil }
func (getter) Put(string) error                                        { return nil }
func (shortened) Commit(context.Context, uint64, []Committed) error    { return nil }
func (swapped) Strat(context.Context, Site) error                      { return nil }
func (s showing) Unwrap() any                                          { return s.inner }
func (typedWrapper) Unwrap() Source                                    { return nil }
func (sealed) Unwrap() any                                             { return nil }
func (forwarding) Buffers(subtasks int) (least, most int64)            { return 0, 0 }
func (bufferedAck) Buffers(subtasks int) (least, most int64)           { return 0, 0 }

func TestNearMisses(t *testing.T) {
	cycle := &hiding{}
	cycle.Source = cycle
	source := RoleSource.NearMisses
	for name, c := range map[string]struct {
		got  []string
		want string // a part of the only warning, or "" for none
	}{
		"right":           {source(&acking{}), ""},
		"nil":             {source(nil), ""},
		"nil pointer":     {source((*hiding)(nil)), ""},
		"value":           {source(acking{}), "Committed of operator.acking; it has a pointer receiver"},
		"signature":       {source(&shortAck{}), "Committed(context.Context, uint64, []operator.Committed) error"},
		"spelling":        {source(misspelled{}), "rename Commited to Committed"},
		"short name":      {source(shortened{}), "rename Commit to Committed"},
		"swapped":         {source(swapped{}), "rename Strat to Start"},
		"wrapped":         {source(showing{showing{shortAck{}}}), "Committed of operator.shortAck"},
		"hidden":          {source(hiding{&acking{}}), "give its wrapper operator.hiding a method Unwrap() any"},
		"hidden twice":    {source(hiding{hiding{&acking{}}}), "Committed of *operator.acking; give its wrapper"},
		"named field":     {source(forwarding{first: &bufferedAck{}}), "that returns the field first"},
		"two fields":      {source(forwarding{&bufferedAck{}, &bufferedAck{}}), ""},
		"no wrapper":      {source(holding{&acking{}}), ""},
		"on purpose":      {source(sealed{&acking{}}), ""},
		"cycle":           {source(cycle), ""},
		"nothing hidden":  {source(&acking{&acking{}}), ""},
		"typed Unwrap":    {source(typedWrapper{}), "declare Unwrap() any"},
		"embedded client": {source(withClient{}), ""},
		"another role":    {RoleSink.NearMisses(shortAck{}), ""},
		"half":            {RoleFormat.NearMisses(halfChecker{}), "add the method CheckDecode() error"},
		"common name":     {RoleDestination.NearMisses(getter{}), ""},
		"on the reader":   {RoleSource.Misplaced(getter{}, showing{&acking{}}), "belongs on the source"},
		"on both":         {RoleSource.Misplaced(showing{&acking{}}, &acking{}), ""},
	} {
		if len(c.got) != min(len(c.want), 1) || !strings.Contains(strings.Join(c.got, ""), c.want) {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}
