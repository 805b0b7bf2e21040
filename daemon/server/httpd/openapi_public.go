package httpd

// OpenAPI returns the document that a member serves at /openapi.json. The types in the non-Go clients are
// generated from it.
func OpenAPI() ([]byte, error) { return openAPI(new(Server).routes()) }
