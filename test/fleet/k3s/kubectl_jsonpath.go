package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// The subset of kubectl's JSONPath that kubectlGet prints itself. Whatever is in doubt is refused, and so left to the real kubectl.

// templatePart is a literal text, or the path of a field.
type templatePart struct {
	text string
	path []pathStep
}

// pathStep is .field, or for the elements of a list [*] or [?(@.field=="value")].
type pathStep struct {
	overList     bool
	field, value string
}

func parseTemplate(template string) (parts []templatePart, ok bool) {
	// Compiled here, because every start of the binary would pay for package variables.
	whole := regexp.MustCompile(`^jsonpath=\{range \.items\[\*\]\}((?:\{[^{}]+\}|[^{}])+)\{end\}$`).FindStringSubmatch(template)
	if whole == nil {
		return nil, false
	}
	step := regexp.MustCompile(`^(?:\.([A-Za-z](?:[\w/-]|\\\.)*)|\[\*\]|\[\?\(@\.(\w+)=="(\w+)"\)\])`)
	for _, token := range regexp.MustCompile(`\{[^{}]+\}|[^{}]+`).FindAllString(whole[1], -1) {
		part := templatePart{text: token}
		if strings.HasPrefix(token, `{"`) {
			text, err := strconv.Unquote(token[1 : len(token)-1])
			if err != nil {
				return nil, false
			}
			part.text = text
		} else if token[0] == '{' {
			part.text = ""
			for rest := token[1 : len(token)-1]; rest != ""; {
				found := step.FindStringSubmatch(rest)
				if found == nil {
					return nil, false
				}
				part.path = append(part.path, pathStep{rest[0] == '[', strings.ReplaceAll(found[1], `\`, "") + found[2], found[3]})
				rest = rest[len(found[0]):]
			}
		}
		parts = append(parts, part)
	}
	return parts, true
}

// printItems prints strings as they are, a missing field as nothing, lists and objects as JSON, and spaces between the values of one path.
func printItems(out *bytes.Buffer, template []templatePart, list []byte) bool {
	var parsed obj
	decoder := json.NewDecoder(bytes.NewReader(list))
	decoder.UseNumber()
	if decoder.Decode(&parsed) != nil || strAt(parsed, "metadata", "continue") != "" {
		return false
	}
	for _, item := range listAt(parsed, "items") {
		// The API leaves these out of the items of a list, and kubectl puts them back.
		if fields, isObject := item.(obj); isObject && fields["kind"] == nil {
			fields["kind"], fields["apiVersion"] = strings.TrimSuffix(strAt(parsed, "kind"), "List"), parsed["apiVersion"]
		}
		for _, part := range template {
			if part.path == nil {
				out.WriteString(part.text)
				continue
			}
			values, ok := valuesAt(item, part.path)
			if !ok {
				return false
			}
			out.WriteString(strings.Join(values, " "))
		}
	}
	return true
}

func valuesAt(value any, path []pathStep) (printed []string, ok bool) {
	if len(path) == 0 {
		switch value.(type) {
		case nil:
			return nil, false
		case obj, []any:
			data, err := json.Marshal(value)
			return []string{string(data)}, err == nil
		}
		return []string{fmt.Sprint(value)}, true
	}
	step := path[0]
	if !step.overList {
		fields, isObject := value.(obj)
		if inner, isThere := fields[step.field]; isThere {
			return valuesAt(inner, path[1:])
		}
		return nil, isObject
	}
	elements, isList := value.([]any)
	for _, element := range elements {
		if step.field != "" {
			compared, isString := at(element, step.field).(string)
			if !isString {
				return nil, false
			}
			if compared != step.value {
				continue
			}
		}
		more, ok := valuesAt(element, path[1:])
		if !ok {
			return nil, false
		}
		printed = append(printed, more...)
	}
	return printed, isList
}
