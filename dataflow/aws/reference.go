package aws

import (
	"fmt"
	"regexp"
	"strings"
)

const regionSyntax = `[a-z]{2,4}(?:-[a-z]+)+-\d+`

var (
	regionPattern = regexp.MustCompile(`^` + regionSyntax + `$`)
	// hostPattern matches the end of an endpoint. The region precedes the service for RDS, except in China, and follows
	// it for MSK.
	hostPattern = regexp.MustCompile(`\.(` + regionSyntax + `)(?:\.rds)?\.amazonaws\.com(?:\.cn)?\.?(?::\d+)?$`)
)

// parseChain parses the argument of a reference, which follows iam:aws:.
func parseChain(argument string) (c chain, err error) {
	if argument == "" {
		return c, nil
	}
	for part := range strings.SplitSeq(argument, ",") {
		switch name, isProfile := strings.CutPrefix(part, "profile="); {
		case isProfile && name != "" && c.profile == "":
			c.profile = name
		case regionPattern.MatchString(part) && c.region == "":
			c.region = part
		default:
			return c, fmt.Errorf("unexpected %q; want iam:aws, iam:aws:REGION, iam:aws:profile=NAME or "+
				"iam:aws:REGION,profile=NAME", part)
		}
	}
	return c, nil
}

// regionOfHost returns the region in the address of an endpoint of AWS, or "".
func regionOfHost(address string) string {
	if m := hostPattern.FindStringSubmatch(strings.ToLower(address)); m != nil {
		return m[1]
	}
	return ""
}
