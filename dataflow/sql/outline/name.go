package outline

import (
	"regexp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
)

// A Class is a kind of object. Each has its own names.
type Class int

// The classes of objects.
const (
	Relation Class = 1 + iota // a table or a view
	Function
	Type
)

// A Name is the name of an object. Its schema may be empty.
type Name struct {
	Class        Class
	Schema, Name string
}

func nameOf(class Class, path []string) Name {
	last := len(path) - 1
	return Name{class, strings.Join(path[:last], "."), path[last]}
}

func relationName(r *ast.RangeVar) Name { return Name{Relation, r.Schemaname, r.Relname} }

// words returns the strings of a list of nodes. A star is the empty string.
func words(nodes []*ast.Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.GetString_().GetSval())
	}
	return all
}

// Key returns a value that is equal for the names that a script takes for the same.
func (n Name) Key() Name {
	if n.Schema == "" || n.Schema == "public" {
		return Name{Class: n.Class, Name: n.Name}
	}
	return Name{Class: n.Class, Name: n.Schema + "." + n.Name}
}

// String returns the name as SQL has it.
func (n Name) String() string {
	if n.Schema == "" {
		return Quote(n.Name)
	}
	return Quote(n.Schema) + "." + Quote(n.Name)
}

var plainName = regexp.MustCompile(`^[a-z_][a-z0-9_]{0,62}$`)

// Quote returns an identifier, in double quotes if it needs them.
func Quote(name string) string {
	if plainName.MatchString(name) &&
		bind.Tokens(&fault.Script{Text: name})[0].KeywordKind <= ast.KeywordKind_UNRESERVED_KEYWORD {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// Literal returns a text as a constant of a script.
func Literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// A Reference is a use of a name.
type Reference struct {
	Name Name
	// Qualifiers has the places of the schema with its dot. The first is that before the name itself, and may be
	// empty. The others come from schema.table.column.
	Qualifiers []Span
	// Arguments is the number of a call's arguments, or -1 if it is unknown.
	Arguments int
	// IsOnly says that the table has ONLY before it, and IsWritten that it is the target of an INSERT.
	IsOnly, IsWritten bool

	aliases []string // of the table and of the joins around it
	columns []string // names that may be its columns
	rows    []string // names that stand for its whole row, unless they are columns
	leading int      // the number of leading columns that are used by position
	isWhole bool
}

// Offset returns the place of the reference.
func (r *Reference) Offset() int { return r.Qualifiers[0].Start }

// Uses returns those columns of the table that the statement may use. A name without a table counts for all tables
// that are visible at its place.
func (r *Reference) Uses(columns []string) (used []string) {
	if r.isWhole || slices.ContainsFunc(r.rows, func(name string) bool { return !slices.Contains(columns, name) }) {
		return columns
	}
	for i, name := range columns {
		if i < r.leading || slices.Contains(r.columns, name) {
			used = append(used, name)
		}
	}
	return used
}
