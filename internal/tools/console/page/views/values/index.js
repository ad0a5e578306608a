// The editors for each data type; see ValueEditor in internal/tools/console/page.d.ts.

import string from './string.js';
import hash from './hash.js';
import list from './list.js';
import set from './set.js';
import zset from './zset.js';
import stream from './stream.js';
import array from './array.js';
import vectorset from './vectorset.js';
import json from './json.js';
import timeseries from './timeseries.js';
import { bloom, cuckoo } from './filters.js';
import { countMin, topK, tDigest } from './sketches.js';

const builtIn = [string, hash, list, set, zset, stream, array];

export const values = [...builtIn, vectorset, json, timeseries, bloom, cuckoo, countMin, topK, tDigest];

// typeTitle returns the display name for a reply of TYPE.
export const typeTitle = (type) => values.find((value) => value.type === type)?.title ?? type;
