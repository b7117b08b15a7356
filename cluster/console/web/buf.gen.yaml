# The types of the API's JSON. They are not committed, and the built files have no code from them.
version: v2
clean: true
plugins:
  - local: protoc-gen-es
    out: src/schema
    opt: [target=dts, json_types=true]
inputs:
  - directory: ../../../proto
    paths: [../../../proto/node]
