// Package schema describes the table of the ent test.
package schema

import (
	"entgo.io/ent"
	"entgo.io/ent/schema/field"
)

// Payment has no unique key, so a repeated effect shows as a second row.
type Payment struct{ ent.Schema }

// Fields implements ent.Interface.
func (Payment) Fields() []ent.Field { return []ent.Field{field.String("ref")} }
