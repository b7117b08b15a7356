package api

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/test/kit/golden"
)

// allMethods returns the methods of all services of the node API, by their rows in [rights].
func allMethods() map[string]protoreflect.MethodDescriptor {
	all := map[string]protoreflect.MethodDescriptor{}
	add := func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for k := range s.Methods().Len() {
				all[string(s.Name()+"/"+s.Methods().Get(k).Name())] = s.Methods().Get(k)
			}
		}
		return true
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("node.v1", add)
	protoregistry.GlobalFiles.RangeFilesByPackage("node.v1alpha", add)
	return all
}

func TestEveryRouteHasARight(t *testing.T) {
	rows := slices.Concat(slices.Collect(maps.Keys(allMethods())), slices.Collect(maps.Keys(jobRoutes)))
	for _, cluster := range []Cluster{nil, fakeCluster{}} {
		rows = append(rows, New(Config{Process: &fakeProcess{}, Cluster: cluster}).routes().patterns...)
	}
	for _, row := range rows {
		if _, ok := rights[row]; !ok && !strings.HasPrefix(row, servicePrefix) {
			t.Errorf("%q has no row in the table rights", row)
		}
	}
}

func TestRouteWithoutARightIsRefused(t *testing.T) {
	r, w := newRouter(), httptest.NewRecorder()
	r.HandleFunc("GET /new", func(http.ResponseWriter, *http.Request) { t.Error("it is served") })
	r.ServeHTTP(w, httptest.NewRequest("GET", "/new", nil))
	if w.Code != http.StatusForbidden {
		t.Errorf("got %d, %s", w.Code, w.Body)
	}
}

// TestTextsForViewers lists the texts that viewers get. A new one may have no key, record, flag or error; otherwise
// it needs a row in package redact.
func TestTextsForViewers(t *testing.T) {
	seen := map[protoreflect.FullName]bool{}
	var public []string
	var visit func(m protoreflect.MessageDescriptor)
	visit = func(m protoreflect.MessageDescriptor) {
		if seen[m.FullName()] {
			return
		}
		seen[m.FullName()] = true
		for i := range m.Fields().Len() {
			switch f := m.Fields().Get(i); {
			case redact.IsPrivate(f):
			case f.Kind() == protoreflect.MessageKind:
				visit(f.Message())
			case f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind:
				public = append(public, string(f.FullName())+"\n")
			}
		}
	}
	for row, method := range allMethods() {
		if rights[row] <= access.View {
			visit(method.Output())
		}
	}
	slices.Sort(public)
	golden.Compare(t, "texts-for-viewers.txt", strings.Join(public, ""))
}

// TestWhoMayTap passes requests to the handler as a server does. None is sent anywhere.
func TestWhoMayTap(t *testing.T) {
	const here, elsewhere = "127.0.0.1:9", "192.0.2.1:9"
	for _, c := range []struct {
		token, inspect, from, forwarded string
		want                            bool
	}{
		{"", "", here, "", true}, {"", "", elsewhere, "", false}, {"", "", here, "192.0.2.1", false},
		{"", "on", elsewhere, "", true}, {"", "off", here, "", false},
		{"t", "", elsewhere, "", true}, {"t", "off", here, "", false},
	} {
		guard := access.Guard{Token: c.token, Limits: access.Limits{Inspect: c.inspect}}
		s := New(Config{Process: &fakeProcess{}, Guard: guard})
		req := httptest.NewRequest("POST", servicePrefix+".ConsoleService/GetAccess", strings.NewReader("{}"))
		req.RemoteAddr = c.from
		req.Header = http.Header{
			"Content-Type": {jsonText}, "Authorization": {"Bearer " + c.token}, "X-Forwarded-For": {c.forwarded},
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, req)
		body := w.Body.String()
		if strings.Contains(body, `"records"`) != c.want || strings.Contains(body, "-inspect") == c.want ||
			!strings.Contains(body, `"operate"`) {
			t.Errorf("%+v: got %s", c, body)
		}
	}
}
