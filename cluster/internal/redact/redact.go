// Package redact masks passwords in text that is shown to people: flags, errors and logs.
//
// It knows the places in which URLs and connection strings have passwords:
//
//	postgres://app:xxxxx@db/shop
//	app:xxxxx@tcp(db)/shop
//	host=db password=xxxxx
//
// It is a guard against mistakes. A secret of any other form belongs in a secret.Ref, whose value is never shown.
//
// The package belongs to the engine: programs do not import it.
package redact

import (
	"regexp"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/flyball-stream/flyball/cluster/internal/script"
)

// mask replaces a password, as in [net/url.URL.Redacted].
const mask = "xxxxx"

// Each pattern has a password as its only group. Users write any character into a password without escaping it, so
// that of a URL reaches up to the last @. In running text it ends at characters that delimit a URL there.
var (
	inText     = patterns(`[^\s"<>]`, `[^\s"<>\\&;']`)
	inArgument = patterns(`(?s:.)`, `[^\s&;']`)
)

// patterns returns the patterns for the characters of passwords in URLs, and of values in lists of settings.
func patterns(inURL, inList string) []*regexp.Regexp {
	return []*regexp.Regexp{
		regexp.MustCompile(`^[^\s"<>:/?#\[]*:(` + inURL + `+)@`), // after ://
		regexp.MustCompile(`\w:(` + inURL + `+)@(?:tcp[46]?|unix)\(`),
		regexp.MustCompile(`(?i)(?:password|passwd|\bpwd)=('[^'"\\\n]*'|\{[^}"\\\n]*\}|` + inList + `+)`),
	}
}

var (
	// portAndPath matches the text behind the colon of a URL without a password whose path or query has an @.
	portAndPath = regexp.MustCompile(`^\d{1,5}[/?]`)
	// openQuote matches a string that ends with the scheme of a quoted URL, as in the errors of package url. The
	// password of such a URL may have spaces: inQuotes matches it.
	openQuote = regexp.MustCompile(`(?:"|&#34;)[\w+.-]+$`)
	inQuotes  = regexp.MustCompile(`^[^\s"<>:/?#\[]*:([^\s"<>][^"\n<>]*)@`)
	// flagName matches a string that ends with the name of a flag.
	flagName = regexp.MustCompile(`(?:^|[\s'>;]-)[\w.-]*=$`)
)

// Text masks the passwords in a message, a page or JSON.
func Text(text string) string { return maskAll(text, inText) }

// Argument masks the passwords in one argument of a command line, or in a flag as "name=value".
func Argument(argument string) string {
	if isScript(argument) {
		return inScript.ReplaceAllStringFunc(argument, func(part string) string { return maskAll(part, inArgument) })
	}
	if strings.Contains(argument, ";") {
		argument = maskGroups(argument, inConnectionString)
	}
	return maskAll(argument, inArgument)
}

func isScript(argument string) bool {
	return strings.HasPrefix(argument, script.TextFlag+"=") || strings.HasPrefix(argument, script.ExpansionFlag+"=")
}

// inScript matches the strings and comments of a script. Each is masked alone; otherwise all from the port of a URL to
// the next @ would count as a password.
var inScript = regexp.MustCompile(`'[^'\n]*'|--.*|\w+://[^\s']*`)

// inConnectionString matches a password among settings that semicolons separate. It may have spaces there.
var inConnectionString = regexp.MustCompile(`(?i)(?:^|[;=])\s*(?:password|passwd|pwd)\s*=\s*([^;{'][^;]*)`)

// IsMasked reports whether an argument has the mask in place of a password.
func IsMasked(argument string) bool {
	return !isScript(argument) && strings.Contains(argument, mask) &&
		Argument(strings.ReplaceAll(argument, mask, "other")) == argument
}

// maxScheme is the length of a long scheme with its quote.
const maxScheme = 40

func maskAll(text string, patterns []*regexp.Regexp) string {
	if strings.Contains(text, "@") {
		parts := strings.Split(text, "://")
		for i := 1; i < len(parts); i++ {
			m := patterns[0].FindStringSubmatchIndex(parts[i])
			if before := parts[i-1]; m == nil && openQuote.MatchString(before[max(0, len(before)-maxScheme):]) {
				m = inQuotes.FindStringSubmatchIndex(parts[i])
			}
			if m != nil && !portAndPath.MatchString(parts[i][m[2]:]) {
				parts[i] = parts[i][:m[2]] + mask + parts[i][m[3]:]
			}
		}
		text = strings.Join(parts, "://")
	}
	if strings.Contains(text, "@tcp") || strings.Contains(text, "@unix") {
		text = maskGroups(text, patterns[1])
	}
	if lower := strings.ToLower(text); strings.Contains(lower, "passw") || strings.Contains(lower, "pwd") {
		text = maskGroups(text, patterns[2])
	}
	return text
}

// maskGroups replaces the group in each match of a pattern.
func maskGroups(text string, pattern *regexp.Regexp) string {
	var b strings.Builder
	from := 0
	for _, m := range pattern.FindAllStringSubmatchIndex(text, -1) {
		if !isHarmless(text[from:m[2]], text[m[2]:m[3]]) {
			b.WriteString(text[from:m[2]] + mask)
			from = m[3]
		}
	}
	return b.String() + text[from:]
}

// isHarmless reports whether a value, behind some text, is that of a flag and no password: a reference to a secret, or
// a bool.
func isHarmless(before, value string) bool {
	return (isReference(value) || value == "true" || value == "false") && flagName.MatchString(before)
}

// secretFlag matches the name of a flag whose whole value is secret.
var secretFlag = regexp.MustCompile(`(?i)^--?(?:[\w.-]*[.-])?(?:token|password|passwd|secret)$`)

// CommandLine masks the passwords in a command line, and the values of flags such as -token that are no references.
func CommandLine(args []string) []string {
	masked := make([]string, len(args))
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		switch {
		case hasValue && secretFlag.MatchString(name) && !isReference(value):
			masked[i] = name + "=" + mask
		case i > 0 && secretFlag.MatchString(args[i-1]) && !isReference(arg):
			masked[i] = mask
		default:
			masked[i] = Argument(arg)
		}
	}
	return masked
}

// identity matches a reference to a cloud identity, such as iam:aws:eu-west-1.
var identity = regexp.MustCompile(`^iam:[a-z]+(:[\w=,.-]+)?$`)

func isReference(value string) bool {
	return strings.HasPrefix(value, "env:") || strings.HasPrefix(value, "@") || identity.MatchString(value)
}

// Message returns a copy of an answer of the node API with the passwords masked in all its strings.
func Message[M proto.Message](answer M) M {
	answer = proto.CloneOf(answer)
	maskFields(answer.ProtoReflect())
	return answer
}

func maskFields(m protoreflect.Message) {
	for f, v := range m.Range {
		switch {
		case f.IsMap(): // their keys and values are names and numbers
		case f.IsList():
			for i := range v.List().Len() {
				v.List().Set(i, maskValue(f, v.List().Get(i)))
			}
		default:
			m.Set(f, maskValue(f, v))
		}
	}
}

func maskValue(f protoreflect.FieldDescriptor, v protoreflect.Value) protoreflect.Value {
	switch {
	case f.Kind() == protoreflect.MessageKind:
		maskFields(v.Message())
	case f.Name() == "arguments":
		return protoreflect.ValueOfString(Argument(v.String()))
	case f.Kind() == protoreflect.StringKind:
		return protoreflect.ValueOfString(Text(v.String()))
	}
	return v
}
