// Package kubernetes tests the manifests in docs/deploy/kubernetes. It decodes them into the API types of Kubernetes,
// and replays what Kubernetes would do with them, with processes in network namespaces. The replay needs root, ip and
// openssl.
//
//	go test -C test/system/kubernetes -tags system .
//
// It is a module of its own, so that users of Flyball do not require Kubernetes.
package kubernetes
