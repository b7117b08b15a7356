package keep

import "github.com/flyball-stream/flyball/dataflow/remedy"

// adviseKeep replaces the remedies for scripts, because the user has none to edit.
func adviseKeep() {
	for phrase, forScripts := range remedy.Phrases {
		if words, ok := phrases[forScripts]; ok {
			remedy.Phrases[phrase] = words
		}
	}
}

// phrases has the command's words by those for scripts.
var phrases = map[string]string{
	"publication = 'flyball'":               "-publication flyball",
	", or give the table the option reread": "",
	"leave it out of the script's table":    "leave it out of the view",

	"leave the column out of the script's table": "leave the column out of the view",

	", or count and drop them with SET on_error = 'drop'": " in the view, or correct the row",
	"recent(table, interval), windows, or fewer keys":     "-memory with -disk, or a view with fewer rows",

	"import the schema again, or add the label to CREATE TYPE": "keep takes up a new label by itself in a moment",

	"The table's option on_error = 'drop' counts and skips such rows":           "Correct or delete the row",
	"; to go on without such rows, give the table the option on_error = 'drop'": "",
	"The query failed. Fix it and rerun; with -state the script resumes from its last commit.": "The tables keep " +
		"their rows. Remove the cause, and repeat the command.",
}
