package query

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"vermilion/internal/search/schema"
)

// maxK is the largest K of a KNN query, as in Redis.
const maxK = 1 << 58

// knn parses a clause such as [KNN 10 @field $vector EF_RUNTIME 50 AS name] at the end of a query, and any attributes
// that follow it.
func (p *parser) knn(filter Node) (Node, error) {
	p.advance()
	command := p.token
	if _, err := p.name(); err != nil {
		return nil, err
	}
	k := p.token
	if k.kind != integer && k.kind != parameter {
		return nil, p.unexpected()
	}
	p.advance()
	var f fieldNames
	name := p.token
	if err := p.expect(field); err != nil {
		return nil, err
	}
	if err := p.addField(&f, name); err != nil {
		return nil, err
	}
	vector := p.token
	if err := p.expect(parameter); err != nil {
		return nil, err
	}
	if err := p.requireKind(&f, schema.Vectors, "VECTOR"); err != nil {
		return nil, err
	}
	if !strings.EqualFold(command.text, "KNN") {
		return nil, errorAt("Syntax error: Expecting Vector Similarity command", command)
	}
	n := &KNN{Attributes: defaultAttributes(), Child: filter, Field: f.indexes[0], Vector: p.param(vector.text)}
	// K is parsed after the vector, because Redis reports the vector's error if both are invalid
	n.K, n.VectorName = p.count(k), vector.text
	n.DistanceField = "__" + f.names[0].text + "_score"
	if err := p.knnOptions(n); err != nil {
		return nil, err
	}
	if p.accept(arrow) {
		previous := n.DistanceField
		n.DistanceField = ""
		if err := p.attributes(n); err != nil {
			return nil, err
		}
		if n.DistanceField == "" {
			n.DistanceField = previous
		} else if !strings.EqualFold(previous, "__"+f.names[0].text+"_score") {
			return nil, Error("SEARCH_FIELD_DUP Distance field was specified twice for vector query: " +
				previous + " and " + n.DistanceField)
		}
	}
	return n, nil
}

// ParseShardRatio parses the value of SHARD_K_RATIO, which must be in (0, 1]. The error is an Error.
func ParseShardRatio(text string) (float64, error) {
	ratio, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(ratio) {
		return 0, Error("SEARCH_QUERY_BAD Invalid shard k ratio value '" + text + "'")
	}
	if ratio <= 0 || ratio > 1 {
		return 0, Error(fmt.Sprintf("SEARCH_QUERY_BAD Invalid shard k ratio value: Shard k ratio must be greater "+
			"than 0 and at most 1 (got %.6g)", ratio))
	}
	return ratio, nil
}

// name consumes and returns a word.
func (p *parser) name() (token, error) {
	t := p.token
	switch t.kind {
	case word, asKeyword, isMissing, exact:
		p.advance()
		return t, nil
	}
	return t, p.unexpected()
}

// knnOptions parses the options of a KNN clause and its closing bracket.
func (p *parser) knnOptions(n *KNN) error {
	for p.token.kind != asKeyword && p.token.kind != closeBracket {
		name, err := p.name()
		if err != nil {
			return err
		}
		value, err := p.term()
		if err != nil {
			return err
		}
		text := value.text
		if value.kind == parameter {
			text = string(p.param(value.text))
		}
		n.Settings = append(n.Settings, Attribute{name.text, text})
	}
	if p.accept(asKeyword) {
		name, err := p.term()
		if err != nil {
			return err
		}
		n.DistanceField = name.text
		if name.kind == parameter {
			n.DistanceField = string(p.param(name.text))
		}
	}
	return p.expect(closeBracket)
}

// ErrNotFinite is the error for a query vector that has no distance to any other.
const ErrNotFinite = Error("SEARCH_QUERY_BAD Error parsing vector similarity query: a component of the query vector " +
	"is infinite or NaN")

// resolve checks the query vector, and parses s.Settings into the other fields of s. isRange is true for a
// VECTOR_RANGE query. isHybrid is true for a KNN query that has a filter.
func (s *VectorParams) resolve(v *schema.Vector, vector []byte, isRange, isHybrid bool) error {
	if size := v.Dim * elementSizes[v.Type]; size != len(vector) {
		return Error(fmt.Sprintf("SEARCH_QUERY_BAD Error parsing vector similarity query: query vector blob size "+
			"(%d) does not match "+
			"index's expected size (%d).", len(vector), size))
	}
	if !v.IsFinite(vector) {
		return ErrNotFinite
	}
	for _, setting := range s.Settings {
		if problem := s.set(v, setting, isRange, isHybrid); problem != "" {
			return Error(problem + paramErrorSuffix)
		}
	}
	if s.Policy == "ADHOC_BF" && s.BatchSize > 0 {
		return Error(irrelevantBatchSize + paramErrorSuffix)
	}
	if s.Policy == "ADHOC_BF" && s.EFRuntime > 0 {
		return Error(irrelevantEFRuntime + paramErrorSuffix)
	}
	return nil
}

// elementSizes maps each vector element type to its size in bytes.
var elementSizes = map[string]int{"FLOAT32": 4, "FLOAT64": 8, "FLOAT16": 2, "BFLOAT16": 2, "INT8": 1, "UINT8": 1}

// Error messages for the parameters of a vector query. They are sent with paramErrorSuffix appended.
const (
	paramErrorSuffix = " (Error parsing vector similarity parameters)"

	irrelevantBatchSize = "SEARCH_ADHOC_BATCH_SIZE_IRRELEVANT 'batch size' is irrelevant for the selected policy"
	irrelevantEFRuntime = "SEARCH_ADHOC_EF_RUNTIME_IRRELEVANT 'EF_RUNTIME' is irrelevant for the selected policy"
	invalidOption       = "SEARCH_OPTION_INVALID Invalid option"
	invalidValue        = "SEARCH_VALUE_BAD Invalid value was given"
	paramSetTwice       = "SEARCH_PARAM_DUP Parameter was specified twice"
	notHybrid           = "SEARCH_HYBRID_ATTR_NON_HYBRID hybrid query attributes were sent for a non-hybrid query"
	notRange            = "SEARCH_RANGE_ATTR_NON_RANGE range query attributes were sent for a non-range query"
)

// set parses one parameter into its field. It returns an error message, or "" on success.
func (s *VectorParams) set(v *schema.Vector, setting Attribute, isRange, isHybrid bool) string {
	isGraph := v.Algorithm != "FLAT"
	switch strings.ToUpper(setting.Name) {
	case "EF_RUNTIME":
		if !isGraph || isRange {
			return invalidOption
		}
		return setCount(&s.EFRuntime, setting.Value)
	case "EPSILON":
		if !isRange {
			return notRange
		}
		if !isGraph {
			return invalidOption
		}
		if s.Epsilon != 0 {
			return paramSetTwice
		}
		value, err := strconv.ParseFloat(setting.Value, 64)
		if err != nil || !(value > 0) || math.IsInf(value, 0) {
			return invalidValue
		}
		s.Epsilon = value
	case "BATCH_SIZE":
		if !isHybrid {
			return notHybrid
		}
		return setCount(&s.BatchSize, setting.Value)
	case "HYBRID_POLICY":
		policy := strings.ToUpper(setting.Value)
		switch {
		case !isHybrid:
			return notHybrid
		case s.Policy != "":
			return paramSetTwice
		case policy != "BATCHES" && policy != "ADHOC_BF":
			return "SEARCH_HYBRID_POLICY_BAD invalid hybrid policy was given"
		}
		s.Policy = policy
	default:
		return invalidOption
	}
	return ""
}

// setCount parses a positive integer into *count. It returns an error message, or "" on success.
func setCount(count *int, text string) string {
	value, err := strconv.Atoi(text)
	switch {
	case *count != 0:
		return paramSetTwice
	case err != nil || value <= 0:
		return invalidValue
	}
	*count = min(value, math.MaxInt32) // no index holds more vectors than this
	return ""
}
