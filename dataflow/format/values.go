package format

import (
	"errors"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
)

// JSONValues returns the format of files in which values of [JSON] follow each other, with or without white space
// between them, as Amazon Data Firehose writes them. A value may have several lines. Files are written as by
// [JSONLines].
//
// Text that is not JSON is one bad record, up to the next object. That is an object with a member, and not behind a
// colon, a comma or an opening bracket. So a value that is cut off behind one of those takes the next with it.
func JSONValues[T any]() File[T] {
	return File[T](jsonValues(reflect.TypeFor[T](), &lines.JSON{}))
}

// JSONElements returns the format of files with JSON objects whose records are the elements of an array, such as the
// member "Records" in the logs of AWS CloudTrail. If member is empty, the files have arrays in place of the objects.
// Elements are read one by one, so an array may be larger than memory. The format cannot be written.
//
// An element that cannot be decoded is a bad record, and so is an object without the array. If brackets or quotes do
// not match, the rest of the file is unreadable.
func JSONElements[T any](member string, options ...ElementsOption) File[T] {
	return File[T](jsonElements(reflect.TypeFor[T](), member, options))
}

// An ElementsOption is an option of [JSONElements].
type ElementsOption struct{ skipped string }

// SkipObjectsWith makes [JSONElements] skip objects that lack the array and have another member, such as
// "digestStartTime" in the digests of CloudTrail.
func SkipObjectsWith(member string) ElementsOption { return ElementsOption{member} }

func jsonValues(record reflect.Type, j *lines.JSON) container.Handle {
	h, f := jsonLines(record), newJSON(record)
	j.Decode, h.Format().Open, h.Format().Start = f.decode, j.Open, describe(f, ".jsonl").Start
	return h
}

func jsonElements(record reflect.Type, member string, options []ElementsOption) container.Handle {
	j := &lines.JSON{InArrays: true, Array: member}
	for _, o := range options {
		j.Skipped = append(j.Skipped, o.skipped)
	}
	h := jsonValues(record, j)
	h.Format().Extension = ".json"
	h.Format().CannotWrite = errors.New("format.JSONElements can only be read; write with format.JSONLines")
	return h
}
