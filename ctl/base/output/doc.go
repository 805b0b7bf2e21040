// Package output prints the result of a verb in the format that the user has chosen.
//
// A verb passes one Document: the value, which JSON, YAML and templates show, and a View, which is the text for
// people. The view is made from the value alone, so every command has every format, and the formats cannot contradict
// each other.
//
// Scripts may rely on this: a JSON document starts with its schema, "tidalctl.<kind>/v1", and within a schema fields
// are only added. Text from elsewhere cannot control a terminal in any format: escape.go has the rule of each. JSON
// and YAML use their own escapes, so a program reads the exact value.
//
// Callers: ctl and its verbs.
package output
