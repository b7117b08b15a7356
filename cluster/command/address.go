package command

import (
	"fmt"
	"net"
	"net/url"
	"strings"
)

// nodePort is the port that nodes use by default.
const nodePort = "7400"

// parseAddress parses the address of a node or program: HOST:PORT, HOST, or a URL as nodes and programs print it.
// Port is the default for addresses without a port; URLs have the default port of their scheme. The scheme is ""
// without a URL.
func parseAddress(address, port string) (scheme, hostPort string, err error) {
	if strings.Contains(address, "://") {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return "", "", fmt.Errorf("address %q: want HOST:PORT or http://HOST:PORT/", address)
		}
		scheme, address = u.Scheme, u.Host
		port = map[string]string{"http": "80", "https": "443"}[scheme]
	}
	if _, _, err := net.SplitHostPort(address); err == nil && !strings.Contains(address, "/") {
		return scheme, address, nil
	}

	host := strings.TrimSuffix(strings.TrimPrefix(address, "["), "]")
	if host == "" || port == "" || strings.ContainsAny(host, ":/ ") && net.ParseIP(host) == nil {
		return "", "", fmt.Errorf("address %q: want HOST:PORT", address)
	}
	return scheme, net.JoinHostPort(host, port), nil
}

// pathOf returns the path of an address without a slash at its end, or "".
func pathOf(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return ""
	}
	return strings.TrimRight(u.EscapedPath(), "/")
}

// parseNodeAddresses parses addresses of nodes and returns them as HOST:PORT. Flag names the flag that they come
// from, for errors.
func parseNodeAddresses(flag string, addresses []string) (list []string, err error) {
	for _, address := range addresses {
		_, hostPort, err := parseAddress(address, nodePort)
		if err != nil {
			return nil, usagef("%s: %w", flag, err)
		}
		list = append(list, hostPort)
	}
	return list, nil
}
