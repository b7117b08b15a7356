package connector

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

var (
	// secretName and addressName match the names of options, including other programs' names.
	secretName  = regexp.MustCompile(`(?i)(password|secret|token|authorization|cookie|(secret|secret.access|api).key)$`)
	addressName = regexp.MustCompile(`(?i)(url|brokers|registry|endpoint|address|token_params)$`)
	// userInfo matches an address with a password, even if that lacks its escapes, and one of the web with any user.
	userInfo = regexp.MustCompile(`(?is)(^|,)\s*([\w:+]+://[^/:]*:.*@|[^/:]*:([^/].*)?@|https?://[^/]*@)`)
	// secretParameter matches the usual names of secrets in a query, or among keywords.
	secretParameter = regexp.MustCompile(
		`(?i)(^|[\s?&;'])([\w-]*(password|secret|token|signature|api[_-]?key)|pwd|key|sig)\s*=`)
)

// CheckSecrets is like Err, but an option that has a secret instead of its place is a mistake, too. It needs no
// connector, because the script is stored and shown even if nothing uses the table.
func (o *Options) CheckSecrets() error {
	const why = "the script is stored and shown, so it cannot have a secret; "
	for _, x := range o.List {
		plain, _ := url.PathUnescape(x.Value)
		switch {
		case isReference(x.Value):
		case secretName.MatchString(x.Name):
			o.Fail(x.Name, why+"write 'env:NAME' or '@FILE'")
		case strings.Contains(x.Value, "PRIVATE KEY-----"):
			o.Fail(x.Name, why+"write the path of the key's file")
		case !addressName.MatchString(x.Name) && !strings.Contains(x.Value, "://"):
		case !userInfo.MatchString(x.Value) && !secretParameter.MatchString(cmp.Or(plain, x.Value)):
		case x.Name == "url":
			o.Fail(x.Name, why+"give the whole URL as 'env:NAME' or '@FILE'")
		default:
			o.Fail(x.Name, why+"give it in an option of its own, as 'env:NAME' or '@FILE'")
		}
	}
	return o.err
}

// isReference reports whether a value is a [secret.Ref], and not the address iam:PASSWORD@HOST of a user called iam.
func isReference(value string) bool {
	var r secret.Ref
	return r.UnmarshalText([]byte(value)) == nil && !(r.IsIdentity() && strings.Contains(value, "@"))
}

// Secret returns an option that is the place of a secret. [Options.CheckSecrets] must know its name.
func (o *Options) Secret(name string) secret.Ref { return secret.Ref(o.Text(name)) }
