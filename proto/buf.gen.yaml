# Run from the repository root: buf generate --template proto/buf.gen.yaml
# The plugins are those that go.mod pins, so generated code and runtime never disagree.
version: v2
plugins:
  - local: ["go", "run", "google.golang.org/protobuf/cmd/protoc-gen-go"]
    out: proto
    opt: paths=source_relative
  - local: ["go", "run", "connectrpc.com/connect/cmd/protoc-gen-connect-go"]
    out: proto
    opt: [paths=source_relative, simple]
    # A released Go interface cannot gain a method. node/v1/nodev1connect/watch.go has the client of this one.
    exclude_types: [node.v1.TableService.WatchTable]
inputs:
  - directory: proto
