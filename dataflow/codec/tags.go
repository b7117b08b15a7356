package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

const (
	tagKey = "flyball"
	// tagGone is the beginning of a blank field's tag that names a removed field.
	tagGone = "gone="
	// tagSecret marks a field that is masked wherever values are shown. It stands alone, or behind a comma.
	tagSecret = "secret"
)

// nameInTag returns the tag of a field without tagSecret.
func nameInTag(f reflect.StructField) string {
	if tag := f.Tag.Get(tagKey); tag != tagSecret {
		return strings.TrimSuffix(tag, ","+tagSecret)
	}
	return ""
}

// membersFor returns the members of struct t with the names that they have in the stored struct s.
func membersFor(s *shape, t reflect.Type) []member {
	all := members(t)
	isStored := func(name string) bool {
		return slices.ContainsFunc(s.fields, func(f field) bool { return f.name == name })
	}
	if !isStored(tagSecret) || slices.ContainsFunc(all, func(m member) bool { return m.stored == tagSecret }) {
		return all
	}
	if i := slices.IndexFunc(all, func(m member) bool { return m.isBare && !isStored(m.stored) }); i >= 0 {
		all[i].stored = tagSecret
	}
	return all
}

// removedFields returns the stored names of the fields that the tags of struct t declare as
// removed.
func removedFields(t reflect.Type) map[string]bool {
	gone := map[string]bool{}
	for f := range t.Fields() {
		if name, ok := strings.CutPrefix(f.Tag.Get(tagKey), tagGone); ok {
			gone[name] = true
		}
	}
	return gone
}

// checkTags returns an error if a tag of struct t is invalid or contradicts another one.
func checkTags(t reflect.Type, path string) error {
	fail := func(f reflect.StructField, format string, args ...any) error {
		return fmt.Errorf("codec: %s.%s: tag %s: %s", path, f.Name, f.Tag, fmt.Sprintf(format, args...))
	}

	recorded := map[string]bool{}
	for _, m := range members(t) {
		recorded[m.stored] = true
	}
	gone := map[string]bool{}

	for f := range t.Fields() {
		_, ok := f.Tag.Lookup(tagKey)
		tag := nameInTag(f)
		name, removal := strings.CutPrefix(tag, tagGone)
		switch {
		case !ok && strings.Contains(string(f.Tag), tagKey):
			return fail(f, "its syntax is invalid; write %s:\"…\"", tagKey)
		case tag == "" || tag == "-":
		case !isFieldName(name):
			return fail(f, "%q is not the name of a field", name)
		case removal != (f.Name == "_"):
			return fail(f, "%q belongs to a blank field, _ struct{}; use a blank field only for this",
				tagGone+"Name")
		case removal && recorded[name]:
			return fail(f, "the struct still has a field that is stored as %s", name)
		case removal && gone[name]:
			return fail(f, "another tag already removes %s", name)
		case removal:
			gone[name] = true
		}
	}
	return nil
}

func isFieldName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return strings.ContainsRune("=,;\"`", r) || unicode.IsSpace(r) || !unicode.IsPrint(r)
	})
}

// checkFields returns an error if a field of the stored struct s may have been renamed in the
// current struct t: a field is missing, another one is new, and the tags do not explain the change.
func checkFields(s *shape, t reflect.Type, path string) error {
	stored := map[string]bool{}
	for _, f := range s.fields {
		stored[f.name] = true
	}

	current, declared := map[string]bool{}, removedFields(t)
	var added, removed []string
	for _, m := range membersFor(s, t) {
		current[m.stored] = true
		if !stored[m.stored] {
			added = append(added, m.Name)
		}
	}
	for _, f := range s.fields {
		if !current[f.name] && !declared[f.name] {
			removed = append(removed, f.name)
		}
	}

	if len(removed) == 0 || len(added) == 0 {
		return nil
	}
	return fmt.Errorf("codec: %s has lost %s and gained %s: if %s has been renamed, tag the field "+
		"with the new name `flyball:\"%[4]s\"`; if it was removed, add the blank field "+
		"_ struct{} `flyball:\"gone=%[4]s\"`",
		path, strings.Join(removed, ", "), strings.Join(added, ", "), removed[0])
}

// checkMapKey returns an error if the key of a map has lost a part, because two stored entries
// could then have the same key.
func checkMapKey(s *shape, t reflect.Type, path string) error {
	switch {
	case s.kind == kindArray && t.Kind() == reflect.Array:
		return checkMapKey(s.elem, t.Elem(), path+"[]")
	case s.kind != kindStruct || t.Kind() != reflect.Struct:
		return nil
	}

	now := map[string]member{}
	for _, m := range membersFor(s, t) {
		now[m.stored] = m
	}
	for _, f := range s.fields {
		m, ok := now[f.name]
		if !ok {
			return fmt.Errorf("codec: %s: stored field %s is missing in the key of a map: entries that differ only "+
				"in it would become one; restore the field", path, f.name)
		}
		if err := checkMapKey(f.shape, m.Type, path+"."+m.Name); err != nil {
			return err
		}
	}
	return nil
}
