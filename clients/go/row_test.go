package onceward

import (
	"errors"
	"testing"
)

func TestOnlyMySQLsSyntaxErrorSelectsItsDialect(t *testing.T) {
	for message, expected := range map[string]bool{
		"Error 1064 (42000): You have an error in your SQL syntax":                true,
		"ent: Error 1064: Fehler in der SQL-Syntax":                               true,
		"ERROR 1064 (42000): syntax error at position 71":                         true,
		"read tcp 127.0.0.1:41064->127.0.0.1:5432: read: connection reset":        false,
		"write tcp 127.0.0.1:50000->127.0.0.1:1064: write: broken pipe":           false,
		"pq: deadlock detected: Process 1064 waits for ShareLock on 1064 (40P01)": false,
	} {
		if got := isMySQLSyntax(errors.New(message)); got != expected {
			t.Errorf("%q: got %v, expected %v", message, got, expected)
		}
	}
}
