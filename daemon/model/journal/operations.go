package journal

import "strings"

// OperationStarted is a change that a client has asked for, on the member that runs it.
type OperationStarted struct {
	Op   string `json:"op"`   // empty: it has no id
	Verb string `json:"verb"` // as in GET /cluster/ops
	Name string `json:"name"` // of the member that it is about; empty: of several
}

func (OperationStarted) Kind() Kind { return KindOperation }
func (f OperationStarted) Text() string {
	text := "started " + strings.TrimSpace(f.Verb+" "+f.Name)
	if f.Op != "" {
		text += ", operation " + f.Op
	}
	return text
}
