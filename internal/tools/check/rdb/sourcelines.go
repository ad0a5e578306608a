package rdb

import file "vermilion/internal/persist/rdb"

// reportedDirectly lists the corruption reasons for which Redis's tool prints a specific message. A reason that is in
// neither this map nor sourceLines is printed as an unexpected EOF.
var reportedDirectly = map[file.Reason]bool{
	file.ReasonEOF: true, file.ReasonSignature: true, file.ReasonVersion: true, file.ReasonChecksum: true,
	file.ReasonType: true, file.ReasonFunction: true, file.ReasonModuleAux: true,
	file.ReasonModuleOpcode: true, file.ReasonValue: true,
}

// sourceLines holds the rdb.c line numbers that Redis prints when its loader aborts on a corrupt file. They are
// reproduced so that the output matches. The numbers come from Debian's Redis 7.0.15; other builds differ by a few
// lines.
var sourceLines = map[file.Reason]int{
	file.ReasonLength:                  236,
	file.ReasonLZF:                     413,
	file.ReasonStringEncoding:          529,
	file.ReasonModuleInteger:           1540,
	file.ReasonModuleString:            1546,
	file.ReasonModuleFloat:             1553,
	file.ReasonModuleDouble:            1559,
	file.ReasonTooMany:                 1785,
	file.ReasonDuplicateMember:         1829,
	file.ReasonNaN:                     1882,
	file.ReasonDuplicateZSetMember:     1894,
	file.ReasonDuplicateSmallField:     1951,
	file.ReasonDuplicateField:          2019,
	file.ReasonQuicklist:               2048,
	file.ReasonListpack:                2071,
	file.ReasonQuicklistZiplist:        2081,
	file.ReasonZipmap:                  2130,
	file.ReasonZipmapDuplicate:         2154,
	file.ReasonListZiplist:             2189,
	file.ReasonIntset:                  2214,
	file.ReasonZSetZiplist:             2229,
	file.ReasonZSetListpack:            2255,
	file.ReasonHashZiplist:             2275,
	file.ReasonHashListpack:            2301,
	file.ReasonStreamPacks:             2327,
	file.ReasonStreamID:                2338,
	file.ReasonStreamIDSize:            2343,
	file.ReasonStreamPack:              2355,
	file.ReasonStreamListpack:          2362,
	file.ReasonStreamEmptyPack:         2374,
	file.ReasonStreamDuplicatePack:     2386,
	file.ReasonStreamInfo:              2424,
	file.ReasonStreamLength:            2430,
	file.ReasonStreamGroups:            2438,
	file.ReasonStreamGroupName:         2449,
	file.ReasonStreamGroupID:           2458,
	file.ReasonStreamGroupRead:         2469,
	file.ReasonStreamDuplicateGroup:    2480,
	file.ReasonStreamPELSize:           2495,
	file.ReasonStreamPELID:             2502,
	file.ReasonStreamPELEntry:          2510,
	file.ReasonStreamDuplicatePEL:      2516,
	file.ReasonStreamConsumers:         2527,
	file.ReasonStreamConsumerName:      2534,
	file.ReasonStreamDuplicateConsumer: 2543,
	file.ReasonStreamSeenTime:          2549,
	file.ReasonStreamOwnedSize:         2558,
	file.ReasonStreamOwned:             2566,
	file.ReasonStreamNotPending:        2573,
	file.ReasonStreamOwnedTwice:        2583,
	file.ReasonStreamNoOwner:           2611,
	file.ReasonModuleID:                2622,
	file.ReasonModulePreGA:             2636,

	file.ReasonSetListpack: 2650, // from Redis 8.0

	// From Redis 8.8; older loaders do not check these.
	file.ReasonStreamAdded:           3413,
	file.ReasonStreamRead:            3464,
	file.ReasonStreamActiveTime:      3557,
	file.ReasonStreamReleasedSize:    3623,
	file.ReasonStreamReleased:        3634,
	file.ReasonStreamReleasedMissing: 3641,
	file.ReasonStreamReleasedOwned:   3648,
	file.ReasonStreamProducers:       3711,
	file.ReasonStreamDuration:        3690,
	file.ReasonStreamRecords:         3704,
}

// sourceLine returns the line number in rdb.c for an error, or 0 if there is none. For ReasonTooMany and
// ReasonDuplicateMember, the line also depends on the value's type or encoding.
func (c *checker) sourceLine(e *file.Error) int {
	if e.Reason == file.ReasonTooMany {
		switch e.Type.Kind() {
		case file.KindZSet:
			return 1851
		case file.KindHash:
			return 1996
		}
	}
	if e.Reason == file.ReasonDuplicateMember && c.visitor.small {
		return 1809
	}
	return sourceLines[e.Reason]
}
