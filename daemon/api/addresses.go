package api

// CheckClients fails if a change would stop the only working member that responds at the client's endpoints.
const CheckClients = "clients"

// AddressTest is the result of a client's attempt to reach the cluster at one address. It says nothing about other
// clients, which may be on another network.
type AddressTest struct {
	Address string
	// Endpoint is set if the client is configured to use the address.
	Endpoint bool
	// AdvertisedBy is the member whose http_addr is the address, if any.
	AdvertisedBy string
	// Responder is the member that responded. If none did, Error says why.
	Responder string
	Error     string
}

// Text describes a failed test, as in "db2 at http://db2:9501 (connection refused)".
func (t AddressTest) Text() string {
	text := t.Address + " (" + t.Error + ")"
	if t.AdvertisedBy != "" {
		return t.AdvertisedBy + " at " + text
	}
	return text
}
