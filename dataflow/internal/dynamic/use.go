package dynamic

// A Use is an operation that a query applies to a column. The service that has the column may define it differently.
type Use struct {
	Op Op
	At string // the position in the script
	// IsDerived says that the operand is computed from the column, so it has the column's collation but not its type.
	IsDerived bool
	// Constants has the texts of the other operands, if they are all constants.
	Constants []string
	// Target is the name of the type that a use of the class Parse gives, as in pg_type.
	Target string
}

// An Op is a class of operations. Its value is a verb for messages.
type Op string

// The classes. An operation on an array, or on one of its elements, is a use of the array's column.
const (
	Read         Op = "reads"                   // any use, including a copy
	Group        Op = "groups by"               // equality among the values of the column, as in GROUP BY and DISTINCT
	Equal        Op = "compares"                // equality with other values
	Order        Op = "orders by"               // <, min, ORDER BY and their like
	Like         Op = "applies LIKE to"         // LIKE
	Match        Op = "matches"                 // the operator ~
	MatchAnyCase Op = "applies ILIKE or ~* to"  // these are also of the class FoldCase
	Search       Op = "searches"                // functions that find a part of a text
	FoldCase     Op = "changes the case of"     // lower, upper, ILIKE and their like
	Divide       Op = "divides with"            // the operator /
	Cast         Op = "takes the text of"       // a cast to text, or ||
	Parse        Op = "casts"                   // a cast of a text to another type
	Format       Op = "formats"                 // concat, format and their like
	JSON         Op = "makes JSON of"           // to_jsonb and its like
	Compute      Op = "computes with"           // any other function
	InZone       Op = "uses the time zone with" // any operation that depends on the zone
)
