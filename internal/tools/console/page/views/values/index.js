// The editors for each data type. An editor has these properties:
//
//	type     the reply of TYPE
//	title    display name, if it differs from type
//	read     the command required to read a value
//	uses     optional commands, offered if the user may run them
//	create   {command, fields for promptValues, args(answer) returning the arguments after the key}
//	mount    (el, ctx, key, reload) renders a value; reload renders it again after a write

import string from './string.js';
import hash from './hash.js';
import list from './list.js';
import set from './set.js';
import zset from './zset.js';
import stream from './stream.js';
import array from './array.js';
import vectorset from './vectorset.js';
import json from './json.js';

export const values = [string, hash, list, set, zset, stream, array, vectorset, json];
