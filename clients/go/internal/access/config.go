// Package access turns the connection options and their environment variables into gRPC credentials.
package access

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
)

const defaultAddress = "127.0.0.1:7600"

// Config holds the connection options. Empty fields default to their environment variables.
type Config struct {
	Address, Token, TokenFile, CA, Certificate, PrivateKey string
	Plaintext                                              *bool
}

func (c Config) withEnvironment() (Config, error) {
	c.Address = cmp.Or(c.Address, os.Getenv("ONCEWARD_ADDRESS"), defaultAddress)
	if c.Token == "" && c.TokenFile == "" {
		c.Token, c.TokenFile = os.Getenv("ONCEWARD_TOKEN"), os.Getenv("ONCEWARD_TOKEN_FILE")
	}
	c.CA = cmp.Or(c.CA, os.Getenv("ONCEWARD_CALLER_CA"))
	c.Certificate = cmp.Or(c.Certificate, os.Getenv("ONCEWARD_CALLER_CERTIFICATE"))
	c.PrivateKey = cmp.Or(c.PrivateKey, os.Getenv("ONCEWARD_CALLER_PRIVATE_KEY"))
	if c.Plaintext == nil {
		text := cmp.Or(os.Getenv("ONCEWARD_CALLER_PLAINTEXT"), "false")
		if text != "true" && text != "false" {
			return c, fmt.Errorf("ONCEWARD_CALLER_PLAINTEXT must be true or false, got %q", text)
		}
		allowed := text == "true"
		c.Plaintext = &allowed
	}
	return c, nil
}

// target returns the gRPC target of the address, and whether it uses TLS.
func (c Config) target() (target string, secure bool, err error) {
	scheme, rest, found := strings.Cut(c.Address, "://")
	if !found || !strings.HasPrefix(strings.ToLower(scheme), "http") {
		return c.Address, false, nil
	}
	parsed, err := url.Parse(c.Address)
	if err != nil || parsed.Hostname() == "" || strings.TrimRight(rest, "/") != parsed.Host {
		// The address is left out, since it may contain a password.
		return "", false, errors.New("ONCEWARD_ADDRESS must be https://host:port, without a user, path or query")
	}
	if parsed.Scheme != "https" {
		return "", false, fmt.Errorf("the sidecar uses gRPC, not HTTP: change ONCEWARD_ADDRESS from %s to %s, or use "+
			"https:// for TLS", c.Address, parsed.Host)
	}
	return "dns:///" + net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), "443")), true, nil
}

func (c Config) check(secure bool) error {
	switch {
	case c.Token != "" && c.TokenFile != "":
		return errors.New("both a token and a token file are set (ONCEWARD_TOKEN, ONCEWARD_TOKEN_FILE): remove one")
	case strings.HasPrefix(c.Address, "unix:"), strings.HasPrefix(c.Address, "unix-abstract:"):
		return nil
	case (c.Certificate == "") != (c.PrivateKey == ""):
		return errors.New("a client certificate needs both ONCEWARD_CALLER_CERTIFICATE and ONCEWARD_CALLER_PRIVATE_KEY")
	case secure:
		return nil
	case c.CA != "" || c.Certificate != "":
		return fmt.Errorf("a CA or client certificate is set, but %s does not use TLS: use https://host:port", c.Address)
	case (c.Token != "" || c.TokenFile != "") && !*c.Plaintext && !isLoopback(c.Address):
		return fmt.Errorf("the token would be sent to %s unencrypted: use https://host:port, or set "+
			"ONCEWARD_CALLER_PLAINTEXT=true if a service mesh encrypts the connection", c.Address)
	}
	return nil
}

func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(strings.TrimPrefix(strings.TrimPrefix(address, "dns:///"), "passthrough:///"))
	ip, _ := netip.ParseAddr(host)
	return err == nil && (strings.EqualFold(host, "localhost") || ip.IsLoopback())
}
