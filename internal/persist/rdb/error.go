package rdb

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// Doing is what a Reader is doing when it finds an error.
type Doing uint8

// The things that a Reader does. Their names are those that redis-check-rdb prints.
const (
	DoingStart Doing = iota
	DoingReadType
	DoingReadExpire
	DoingReadKey
	DoingReadValue
	DoingChecksum
	DoingReadLen
	DoingReadAux
	DoingReadModuleAux
	DoingReadFunctions
)

// String is redis-check-rdb's name for it, such as "read-key".
func (d Doing) String() string {
	return [...]string{"start", "read-type", "read-expire", "read-key", "read-object-value", "check-sum", "read-len", "read-aux", "read-module-aux", "read-functions"}[d]
}

// Reason is what is wrong with an input. It is an error, so that a Visitor can return one.
type Reason uint8

// The reasons.
const (
	ReasonEOF  Reason = iota + 1 // the input ends too early
	ReasonRead                   // reading the input failed
	ReasonSignature
	ReasonCompression
	ReasonVersion
	ReasonChecksum
	ReasonType
	ReasonLength
	ReasonHugeLength
	ReasonTooMany // elements
	ReasonStringEncoding
	ReasonLZF
	ReasonEmptyKey // a value without elements: Redis had bugs that wrote such, and skips them when it loads
	ReasonDuplicateMember
	ReasonDuplicateZSetMember
	ReasonDuplicateField
	ReasonDuplicateSmallField // in a hash that becomes a listpack
	ReasonScore               // no number at all
	ReasonNaN
	ReasonQuicklist
	ReasonEmptyNode
	ReasonListpack
	ReasonQuicklistZiplist
	ReasonListZiplist
	ReasonZipmap
	ReasonZipmapDuplicate
	ReasonIntset
	ReasonZSetZiplist
	ReasonZSetListpack
	ReasonHashZiplist
	ReasonHashListpack
	ReasonSetListpack
	ReasonFieldExpire
	ReasonTemplate
	ReasonArray
	ReasonBitmap
	ReasonCommand
	ReasonStreamPacks // from here to ReasonStreamOwned: the input ends too early, inside a stream
	ReasonStreamID
	ReasonStreamPack
	ReasonStreamInfo
	ReasonStreamGroups
	ReasonStreamGroupName
	ReasonStreamGroupID
	ReasonStreamGroupRead
	ReasonStreamPELSize
	ReasonStreamPELID
	ReasonStreamPELEntry
	ReasonStreamConsumers
	ReasonStreamConsumerName
	ReasonStreamSeenTime
	ReasonStreamActiveTime
	ReasonStreamOwnedSize
	ReasonStreamOwned
	ReasonStreamIDSize
	ReasonStreamListpack
	ReasonStreamEmptyPack
	ReasonStreamPackTwice
	ReasonStreamLength
	ReasonStreamGroupTwice
	ReasonStreamPELTwice
	ReasonStreamConsumerTwice
	ReasonStreamNotPending
	ReasonStreamOwnedTwice
	ReasonStreamNoOwner
	ReasonStreamAdded
	ReasonStreamRead
	ReasonStreamReleasedSize
	ReasonStreamReleased
	ReasonStreamReleasedMissing
	ReasonStreamReleasedOwned
	ReasonStreamProducers // the input ends too early
	ReasonStreamDuration
	ReasonStreamRecords
	ReasonFunction
	ReasonModulePreGA
	ReasonModuleID
	ReasonModuleAux
	ReasonModuleInteger
	ReasonModuleString
	ReasonModuleFloat
	ReasonModuleDouble
	ReasonModuleOpcode
	ReasonTrailing
	ReasonValue // the encoding is intact, but the data type refuses the value
)

// reasonTexts are Redis's own words where it has some. "%s" stands for Error.Detail.
var reasonTexts = [...]string{
	ReasonEOF:                   "Unexpected EOF reading RDB file",
	ReasonRead:                  "Error reading RDB file",
	ReasonSignature:             "Wrong signature trying to load DB from file",
	ReasonCompression:           "Can't handle this compression of an RDB file",
	ReasonVersion:               "Can't handle RDB format version %s",
	ReasonChecksum:              "RDB CRC error",
	ReasonType:                  "Invalid object type: %s",
	ReasonLength:                "Unknown length encoding %s in rdbLoadLen()",
	ReasonHugeLength:            "string of %s bytes is larger than any memory",
	ReasonTooMany:               "OOM in dictTryExpand %s",
	ReasonStringEncoding:        "Unknown RDB string encoding type %s",
	ReasonLZF:                   "Invalid LZF compressed string",
	ReasonEmptyKey:              "value without elements",
	ReasonDuplicateMember:       "Duplicate set members detected",
	ReasonDuplicateZSetMember:   "Duplicate zset fields detected",
	ReasonDuplicateField:        "Duplicate hash fields detected",
	ReasonDuplicateSmallField:   "Hash with dup elements",
	ReasonScore:                 "score is not a number",
	ReasonNaN:                   "Zset with NAN score detected",
	ReasonQuicklist:             "Quicklist integrity check failed.",
	ReasonEmptyNode:             "empty node in a quicklist",
	ReasonListpack:              "Listpack integrity check failed.",
	ReasonQuicklistZiplist:      "Ziplist integrity check failed.",
	ReasonListZiplist:           "List ziplist integrity check failed.",
	ReasonZipmap:                "Zipmap integrity check failed.",
	ReasonZipmapDuplicate:       "Hash zipmap with dup elements, or big length (%s)",
	ReasonIntset:                "Intset integrity check failed.",
	ReasonZSetZiplist:           "Zset ziplist integrity check failed.",
	ReasonZSetListpack:          "Zset listpack integrity check failed.",
	ReasonHashZiplist:           "Hash ziplist integrity check failed.",
	ReasonHashListpack:          "Hash listpack integrity check failed.",
	ReasonSetListpack:           "Set listpack integrity check failed.",
	ReasonFieldExpire:           "invalid expireAt time: %s",
	ReasonTemplate:              "Invalid hash template",
	ReasonArray:                 "Invalid array",
	ReasonBitmap:                "Invalid bitmap",
	ReasonCommand:               "Invalid command among the keys",
	ReasonStreamPacks:           "Stream listpacks len loading failed.",
	ReasonStreamID:              "Stream master ID loading failed: invalid encoding or I/O error.",
	ReasonStreamPack:            "Stream listpacks loading failed.",
	ReasonStreamInfo:            "Stream object metadata loading failed.",
	ReasonStreamGroups:          "Stream cgroup count loading failed.",
	ReasonStreamGroupName:       "Error reading the consumer group name from Stream",
	ReasonStreamGroupID:         "Stream cgroup ID loading failed.",
	ReasonStreamGroupRead:       "Stream cgroup offset loading failed.",
	ReasonStreamPELSize:         "Stream PEL size loading failed.",
	ReasonStreamPELID:           "Stream PEL ID loading failed.",
	ReasonStreamPELEntry:        "Stream PEL NACK loading failed.",
	ReasonStreamConsumers:       "Stream consumers num loading failed.",
	ReasonStreamConsumerName:    "Error reading the consumer name from Stream group.",
	ReasonStreamSeenTime:        "Stream short read reading seen time.",
	ReasonStreamActiveTime:      "Stream short read reading active time.",
	ReasonStreamOwnedSize:       "Stream consumer PEL num loading failed.",
	ReasonStreamOwned:           "Stream short read reading PEL streamID.",
	ReasonStreamIDSize:          "Stream node key entry is not the size of a stream ID",
	ReasonStreamListpack:        "Stream listpack integrity check failed.",
	ReasonStreamEmptyPack:       "Empty listpack inside stream",
	ReasonStreamPackTwice:       "Listpack re-added with existing key",
	ReasonStreamLength:          "Stream length inconsistent with live entries",
	ReasonStreamGroupTwice:      "Duplicated consumer group name %s",
	ReasonStreamPELTwice:        "Duplicated global PEL entry loading stream consumer group",
	ReasonStreamConsumerTwice:   "Duplicate stream consumer detected.",
	ReasonStreamNotPending:      "Consumer entry not found in group global PEL",
	ReasonStreamOwnedTwice:      "Stream consumer PEL entry already has a consumer assigned",
	ReasonStreamNoOwner:         "Stream CG PEL entry without consumer",
	ReasonStreamAdded:           "Stream entries_added inconsistent with length",
	ReasonStreamRead:            "Stream cgroup entries_read inconsistent with entries_added",
	ReasonStreamReleasedSize:    "Stream NACK zone count loading failed.",
	ReasonStreamReleased:        "Stream NACK zone entry ID loading failed.",
	ReasonStreamReleasedMissing: "Stream NACK zone entry not found in group global PEL",
	ReasonStreamReleasedOwned:   "Stream NACK zone entry has a consumer assigned",
	ReasonStreamProducers:       "Stream IDMP entries loading failed.",
	ReasonStreamDuration:        "Stream IDMP duration out of range",
	ReasonStreamRecords:         "Stream IDMP max entries out of range",
	ReasonFunction:              "Failed loading library, %s",
	ReasonModulePreGA:           "Pre-release module format not supported",
	ReasonModuleID:              "Short read module id",
	ReasonModuleAux:             "bad when_opcode",
	ReasonModuleInteger:         "Error reading integer from module %s value",
	ReasonModuleString:          "Error reading string from module %s value",
	ReasonModuleFloat:           "Error reading float from module %s value",
	ReasonModuleDouble:          "Error reading double from module %s value",
	ReasonModuleOpcode:          "unknown part in a value of module %s",
	ReasonTrailing:              "bytes after the end of the value",
	ReasonValue:                 "Invalid value: %s",
}

// Error is the reason in Redis's words, where it has some.
func (r Reason) Error() string { return strings.Replace(reasonTexts[r], "%s", "?", 1) }

// ErrDuplicate is what a Visitor returns for a member or field that it has got before.
var ErrDuplicate = errors.New("rdb: duplicate element")

// ErrPayload is what VerifyPayload returns for a payload whose version or checksum is wrong.
var ErrPayload = errors.New("rdb: payload version or checksum are wrong")

// Error is what is wrong with an input.
type Error struct {
	Offset int64 // how much of the input was read when it was found
	Doing  Doing
	Reason Reason
	Detail string // completes Text, if the reason needs it
	HasKey bool   // it is in this key
	Key    string
	Type   Type  // of the key
	Err    error // of the input, or of the Visitor
}

// Text is the reason in Redis's words, where it has some.
func (e *Error) Text() string { return strings.Replace(reasonTexts[e.Reason], "%s", e.Detail, 1) }

// Error is all of it in one line.
func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "RDB offset %d, while doing %s", e.Offset, e.Doing)
	if e.HasKey {
		fmt.Fprintf(&b, " of key %q (%s)", e.Key, e.Type)
	}
	b.WriteString(": " + e.Text())
	if e.Err != nil && e.Err != io.EOF {
		b.WriteString(": " + e.Err.Error())
	}
	return b.String()
}

// Unwrap makes errors.Is find the reason, and what the input or the Visitor said.
func (e *Error) Unwrap() []error {
	if e.Err == nil {
		return []error{e.Reason}
	}
	return []error{e.Reason, e.Err}
}
