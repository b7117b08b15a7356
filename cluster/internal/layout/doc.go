// Package layout draws the graph of a plan as boxes and lines.
//
// [Of] puts the vertices into columns, each to the right of all that it reads from. An edge that passes a column has a
// lane of its own there, and lines bend only between columns. So no line crosses a box, whatever the graph. Within the
// columns, the order is chosen to let few lines cross each other.
//
// The package is pure. It belongs to the engine: programs do not import it.
package layout
