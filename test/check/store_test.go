package check

import (
	"go/ast"
	"go/token"
	"regexp"
	"strings"
)

var (
	objectStoreWords = regexp.MustCompile(`(?i)\b(buckets?|prefix(es)?|lifecycle)\b`)
	exampleURLs      = regexp.MustCompile(`s3://\S*`)
)

// objectStoreFiles may use the words of object stores in their messages.
const objectStoreFiles = "actors/stats/store.go " + // has the words for each kind of store
	"cluster/internal/control/pages.go " + // bbolt has buckets, too
	"cluster/cmd/flyball-sql/... cluster/cmd/flyball-transfer/..." // their connectors use real buckets

// checkStoreWords keeps the engine's messages from calling each store of checkpoints a bucket. A string without a space
// is no message.
func checkStoreWords(t *tree) {
	for _, f := range t.product {
		if !match("actors/... cluster/...", f.dir) || match(objectStoreFiles, t.fset.Position(f.Pos()).Filename) {
			continue
		}
		ast.Inspect(f.File, func(n ast.Node) bool {
			if s, ok := n.(*ast.BasicLit); ok && s.Kind == token.STRING && strings.Contains(s.Value, " ") {
				if word := objectStoreWords.FindString(exampleURLs.ReplaceAllString(s.Value, "")); word != "" {
					t.report(s, "the store may be a directory or a database, which has no %s; use stats.StoreAt", word)
				}
			}
			return true
		})
	}
}
