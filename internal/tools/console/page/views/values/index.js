// How values of each type are shown and edited. An entry is
//
//	type     as TYPE calls it; title is what people call it, if that is another name
//	read     a command without which values cannot be read: the server or the visitor may lack it
//	uses     commands that are offered if the visitor may run them
//	create   makes a key: {command, fields: those of ask in elements.js, args(answer): what follows the key}
//	mount    (el, ctx, key, reload) shows a value. reload shows the key anew after a change; ctx ends with the panel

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
