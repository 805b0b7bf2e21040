package bundle

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

const (
	// DefaultPort is the default client port.
	DefaultPort = 9500
	// peerPortOffset is added to the client port to get the default peer port.
	peerPortOffset = 100
	maxPort        = 65535
	maxHostBytes   = 253
)

var (
	namePattern = regexp.MustCompile(`^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$`)
	hostLabel   = regexp.MustCompile(`^\w([\w-]{0,61}\w)?$`)
	digitsOnly  = regexp.MustCompile(`^[0-9.]+$`)
)

// Member holds a member's name and advertised addresses.
type Member struct {
	Name     string `json:"name"`
	HTTPAddr string `json:"http_addr"`
	GRPCAddr string `json:"grpc_addr"`
	// Plain is set if TLS is disabled.
	Plain bool `json:"plain,omitempty"`
}

// Host returns the member's host name or IP address.
func (m Member) Host() string {
	host, _, _ := net.SplitHostPort(m.HTTPAddr) // ParseMember guarantees a valid address.
	return host
}

// URL returns the member's client endpoint.
func (m Member) URL() string {
	if m.Plain {
		return "http://" + m.HTTPAddr
	}
	return "https://" + m.HTTPAddr
}

// Spec returns the member's addresses as HOST:PORT:PEERPORT, which ParseMember accepts.
func (m Member) Spec() string {
	_, peerPort, _ := net.SplitHostPort(m.GRPCAddr) // Without a port, ParseMember refuses the result.
	return m.HTTPAddr + ":" + peerPort
}

// ParseMember parses [NAME=]HOST[:PORT[:PEERPORT]]. An IPv6 address needs brackets if a port follows. NAME
// defaults to the host name's first label, or to the IP address with dashes as separators. PEERPORT defaults
// to PORT+100.
func ParseMember(arg string) (Member, error) {
	name, address, named := strings.Cut(arg, "=")
	if !named {
		address = arg
	}
	if strings.ContainsAny(address, "/@,") {
		return Member{}, fmt.Errorf("%q is not a single host; expected HOST, HOST:PORT or NAME=HOST, without a scheme, a user or commas", arg)
	}

	host, ports := splitPorts(address)
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if err := checkHost(host); err != nil {
		return Member{}, fmt.Errorf("%q: %w", arg, err)
	}
	httpPort, grpcPort, err := parsePorts(ports)
	if err != nil {
		return Member{}, fmt.Errorf("%q: %w", arg, err)
	}

	if !named {
		name = nameOf(host)
	}
	m := Member{
		Name:     name,
		HTTPAddr: net.JoinHostPort(host, strconv.Itoa(httpPort)),
		GRPCAddr: net.JoinHostPort(host, strconv.Itoa(grpcPort)),
	}
	return m, CheckName("member", name)
}

func splitPorts(address string) (host string, ports []string) {
	if _, err := netip.ParseAddr(address); err == nil {
		return address, nil
	}

	if inner, ok := strings.CutPrefix(address, "["); ok {
		host, rest, _ := strings.Cut(inner, "]")
		if rest == "" {
			return host, nil
		}
		return host, strings.Split(strings.TrimPrefix(rest, ":"), ":")
	}

	parts := strings.Split(address, ":")
	return parts[0], parts[1:]
}

func parsePorts(texts []string) (httpPort, grpcPort int, err error) {
	if len(texts) > 2 {
		return 0, 0, errors.New("there are more than two ports; expected HOST:PORT:PEERPORT, with an IPv6 address in brackets")
	}

	var ports []int
	for _, text := range texts {
		port, err := parsePort(text)
		if err != nil {
			return 0, 0, err
		}
		ports = append(ports, port)
	}
	if len(ports) == 0 {
		ports = append(ports, DefaultPort)
	}
	if len(ports) == 1 {
		ports = append(ports, ports[0]+peerPortOffset)
	}

	if ports[1] > maxPort || ports[1] == ports[0] {
		return 0, 0, fmt.Errorf("the peer port would be %d; choose another one up to %d, as in HOST:%d:9600", ports[1], maxPort, ports[0])
	}
	return ports[0], ports[1], nil
}

func parsePort(text string) (int, error) {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, fmt.Errorf("the port is %q; expected 1 to %d", text, maxPort)
	}
	return int(port), nil
}

func checkHost(host string) error {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.IsUnspecified() || ip.Zone() != "" {
			return fmt.Errorf("other members cannot connect to %q; use the host's name or one of its addresses", host)
		}
		return nil
	}

	valid := len(host) <= maxHostBytes && !digitsOnly.MatchString(host)
	for label := range strings.SplitSeq(host, ".") {
		valid = valid && hostLabel.MatchString(label)
	}
	if !valid {
		return fmt.Errorf("%q is neither a host name nor an IP address", host)
	}
	return nil
}

func nameOf(host string) string {
	if _, err := netip.ParseAddr(host); err == nil {
		return strings.Trim(strings.NewReplacer(".", "-", ":", "-").Replace(host), "-")
	}
	label, _, _ := strings.Cut(host, ".")
	return label
}

// ParseSharedName validates and normalizes a subject alternative name, which is an IP address or a host name
// that may begin with "*.".
func ParseSharedName(name string) (string, error) {
	if ip, err := netip.ParseAddr(name); err == nil && checkHost(name) == nil {
		return ip.Unmap().String(), nil
	}

	lower := strings.ToLower(strings.TrimSuffix(name, "."))
	if strings.ContainsAny(lower, ":/") || checkHost(strings.TrimPrefix(lower, "*.")) != nil {
		return "", fmt.Errorf("%q is neither a host name nor an IP address; expected a name like tidal.example, without a scheme or a port", name)
	}
	return lower, nil
}

// CheckName validates a cluster or member name. kind appears in the error. A valid name is safe to use as a
// file name and in a shell.
func CheckName(kind, name string) error {
	if !namePattern.MatchString(name) {
		return fmt.Errorf("invalid %s name %q; expected up to 63 letters, digits, dots, dashes and underscores, with a letter or digit at each end", kind, name)
	}
	return nil
}

// Check returns an error unless ParseMember could have returned m.
func (m Member) Check() error {
	parsed, err := ParseMember(m.Name + "=" + m.Spec())
	parsed.Plain = m.Plain
	if err == nil && parsed != m {
		return fmt.Errorf("%q and %q are not addresses of the same host", m.HTTPAddr, m.GRPCAddr)
	}
	return err
}
