// Package manual tests that the README and the manual are true.
//
// The quick tests check the README's code, the index, and the links of all Markdown files. Tests with the build tag
// system run the README's main command, and follow word for word the pages in start, guides and recipes, and the
// section "Quick start" of connectors. Pages with docker compose or go get need the tag servers instead.
//
//	go test -tags system ./test/system/manual -run TestLessons/guides/windows -long
//
// # Blocks
//
// The sh blocks of a page run in one bash session, in a new module example.com/flow unless the page makes its own. Each
// command must succeed, or fail if it has the comment "# fails". A block without a language has all that the sh block
// before it prints. In it, … stands for any text within a line, and any number of spaces for any other.
//
// Other blocks are saved as the file whose name follows their language, such as "csv orders.csv". For Go that is
// main.go by default. A diff block changes such a file; lines with @@ separate its hunks. The test replaces the ports
// 7400 to 7499 and 8000 to 8099 by free ones.
//
// Package examples compares the manual's flags, metrics and messages with the source.
package manual
