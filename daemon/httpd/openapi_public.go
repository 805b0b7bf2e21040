package httpd

// OpenAPI returns the document that a member serves at /openapi.json. The types of the clients for other languages are generated
// from it.
func OpenAPI() ([]byte, error) { return openAPI(new(Server).routes()) }
