package onceward

import (
	"cmp"
	"fmt"
	"strings"

	oncewardv1 "github.com/onceward/onceward/gen/go/onceward/v1"
)

// heldError adds the command that lists a held record to the cause, which may be nil.
func heldError(address *oncewardv1.RecordAddress, cause error) error {
	listing := fmt.Errorf("`onceward list --namespace %s --operation %s` shows its record",
		shellWord(cmp.Or(address.GetNamespace(), "default")), shellWord(address.GetOperation()))
	if cause == nil {
		return listing
	}
	return fmt.Errorf("%v: %w", listing, cause)
}

func shellWord(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
