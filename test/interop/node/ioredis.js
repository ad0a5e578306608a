// Tests ioredis against the server on the given port.
import assert from 'node:assert/strict';
import Redis from 'ioredis';

const r = new Redis({ host: '127.0.0.1', port: Number(process.argv[2]), maxRetriesPerRequest: 1 });

assert.equal(await r.set('s', 'value'), 'OK');
assert.equal(await r.get('s'), 'value');
assert.equal(await r.get('absent'), null);
assert.equal(await r.set('s', 'x', 'NX'), null);
assert.equal(await r.set('s', 'new', 'EX', 100, 'GET'), 'value');
assert.equal(await r.incrby('n', 5), 5);
assert.equal(await r.incrbyfloat('n', 0.25), '5.25');
await r.mset({ a: 1, b: 'two' });
assert.deepEqual(await r.mget('a', 'b', 'absent'), ['1', 'two', null]);
const binary = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
await r.set(binary, binary);
assert.deepEqual(await r.getBuffer(binary), binary);

assert.equal(await r.hset('h', { f1: 'v1', f2: 2 }), 2);
assert.deepEqual(await r.hgetall('h'), { f1: 'v1', f2: '2' });
assert.equal(await r.hincrby('h', 'f2', 10), 12);
assert.deepEqual(await r.hmget('h', 'f1', 'absent'), ['v1', null]);
await assert.rejects(r.get('h'), /^ReplyError: WRONGTYPE/);

const pipe = r.pipeline();
for (let i = 0; i < 1000; i++) pipe.set(`p${i}`, i).incr(`p${i}`);
const replies = await pipe.exec();
assert.equal(replies.length, 2000);
for (let i = 0; i < 1000; i++) assert.deepEqual(replies[2 * i + 1], [null, i + 1]);
const known = await r.call('COMMAND', 'LIST');
if (known.includes('multi')) assert.deepEqual(await r.multi().set('tx', 1).incr('tx').exec(), [[null, 'OK'], [null, 2]]);

await r.set('e', 'v', 'PX', 1);
while (await r.exists('e'));
assert.equal(await r.ttl('e'), -2);

await r.flushall();
const wanted = [];
for (let i = 0; i < 500; i++) wanted.push(`scan:${String(i).padStart(3, '0')}`);
await Promise.all(wanted.map((k) => r.set(k, 1)));
const seen = new Set();
for await (const keys of r.scanStream({ match: 'scan:*', count: 17 })) keys.forEach((k) => seen.add(k));
assert.deepEqual([...seen].sort(), wanted);

assert.match(await r.info('server'), /redis_version:\d+\.\d+\.\d+/);
assert.deepEqual(await r.config('GET', 'maxmemory'), ['maxmemory', '0']);
await r.quit();
