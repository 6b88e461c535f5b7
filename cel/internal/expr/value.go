package expr

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
)

// ValueText spells a value for people.
func ValueText(v ref.Val) string {
	switch value := v.(type) {
	case nil:
		return ""
	case *types.Err:
		return "error: " + value.String()
	case types.String:
		return strconv.Quote(string(value))
	case types.Duration:
		return value.String()
	case types.Null:
		return "null"
	case *types.Optional:
		if !value.HasValue() {
			return "none"
		}
		return ValueText(value.GetValue())
	}
	if data, err := json.Marshal(decoded(v)); err == nil {
		return string(data)
	}
	return fmt.Sprint(v.Value())
}

// decoded gives lists and maps that an expression made the form of those that
// were decoded.
func decoded(v ref.Val) any {
	switch raw := v.Value().(type) {
	case map[string]any, []any:
		return raw
	case time.Duration:
		return raw.String()
	}
	switch value := v.(type) {
	case traits.Lister:
		list := []any{}
		for it := value.Iterator(); it.HasNext() == types.True; {
			list = append(list, decoded(it.Next()))
		}
		return list
	case traits.Mapper:
		object := map[string]any{}
		for it := value.Iterator(); it.HasNext() == types.True; {
			key := it.Next()
			object[fmt.Sprint(key.Value())] = decoded(value.Get(key))
		}
		return object
	}
	return v.Value()
}
