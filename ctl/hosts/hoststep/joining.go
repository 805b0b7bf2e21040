package hoststep

// These are the steps with which "members add" prepares and cleans up a host.
const (
	Inspect  = "inspect"  // responds with an Inspection
	Withdraw = "withdraw" // stops a member that has not joined
)

// Inspection describes a host on which a member is about to be started.
type Inspection struct {
	Report struct {
		DataDir string `json:"data_dir"`
		HasData bool   `json:"has_data"`
		// Capabilities lists what the host's release supports.
		Capabilities []string `json:"capabilities"`
	} `json:"report"`
}
