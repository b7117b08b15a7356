package remedy

// Phrases has a program's own words for arguments of [Say]. The program sets it before it builds a flow.
var Phrases map[string]string

// Say returns the program's words for a phrase that advises Go, or else the phrase. That must be a constant, so no
// name or value of a user is ever replaced. It may be part of a format; the other words then have the same verbs. A
// test of flyball-sql compares its words with all calls.
func Say(phrase string) string {
	if own, ok := Phrases[phrase]; ok {
		return own
	}
	return phrase
}

// An Error is a phrase for a variable of a package, which is initialized before the program can set its words.
type Error string

// Error returns the result of [Say].
func (e Error) Error() string { return Say(string(e)) }
