// Tests node-redis and ioredis with commands and options newer than Redis 7.0, against the server on the given port.
// Commands that the server lacks are skipped and listed in the output.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { BasicClientSideCache, createClient } from 'redis';

const socket = { host: '127.0.0.1', port: Number(process.argv[2]), reconnectStrategy: false };
const ended = async (gone) => { while (!(await gone())) await new Promise((resolve) => setTimeout(resolve, 1)); };

// Part of the key's 100-second TTL may have elapsed.
const hundred = (ttl) => assert.ok(ttl > 50 && ttl <= 100, `${ttl} seconds are left of 100`);

// Each test names the command that it requires, and receives a node-redis client.
const parts = [
  ['hpexpire', async (r) => {
    await r.hSet('h', { a: '1', b: '2' });
    assert.deepEqual(await r.hExpire('h', ['a', 'absent'], 100), [1, -2]);
    const [expires, stays] = await r.hTTL('h', ['a', 'b']);
    hundred(expires);
    assert.equal(stays, -1);
    assert.equal(await r.hSetEx('h', { c: '3' }, { expiration: { type: 'PX', value: 1 }, mode: 'FNX' }), 1);
    await ended(async () => !(await r.hExists('h', 'c')));
    assert.deepEqual(await r.hGetEx('h', ['a', 'c'], { expiration: 'PERSIST' }), ['1', null]);
    assert.deepEqual(await r.hGetDel('h', ['a', 'b']), ['1', '2']);
    assert.equal(await r.exists('h'), 0);
  }],
  ['msetex', async (r) => {
    const expiration = { type: 'EX', value: 100 };
    assert.equal(await r.mSetEx({ a: '1', b: '2' }, { expiration, mode: 'NX' }), 1);
    assert.equal(await r.mSetEx({ b: '3', c: '4' }, { mode: 'NX' }), 0);
    hundred(await r.ttl('a'));
    assert.equal(await r.exists('c'), 0);
    assert.equal(await r.set('a', 'x', { condition: 'IFEQ', matchValue: 'other' }), null);
    assert.equal(await r.set('a', 'x', { condition: 'IFEQ', matchValue: '1' }), 'OK');
  }],
  ['delex', async (r) => {
    await r.set('k', 'Hello world');
    assert.equal(await r.digest('k'), 'b6acb9d84a38ff74');
    assert.equal(await r.delEx('k', { condition: 'IFNE', matchValue: 'Hello world' }), 0);
    assert.equal(await r.delEx('k', { condition: 'IFDEQ', matchValue: 'b6acb9d84a38ff74' }), 1);
  }],
  ['increx', async (r) => {
    assert.deepEqual(await r.increx('n', { by: 7, upperBound: 5, saturate: true, expiration: { type: 'EX', value: 100 } }), [5, 5]);
    hundred(await r.ttl('n'));
  }],
  ['xackdel', async (r) => {
    await r.xGroupCreate('s', 'g', '0', { MKSTREAM: true });
    const ids = await Promise.all([1, 2, 3].map((n) => r.xAdd('s', '*', { n: `${n}` })));
    const [{ messages }] = await r.xReadGroup('g', 'c', { key: 's', id: '>' }, { COUNT: 2 });
    assert.deepEqual(messages.map((m) => m.id), ids.slice(0, 2));
    assert.deepEqual(await r.xAckDel('s', 'g', [ids[0], '1-1'], 'DELREF'), [1, -1]);
    assert.deepEqual(await r.xDelEx('s', ids.slice(1), 'ACKED'), [2, 2]);
  }],
  ['arset', async (r) => {
    assert.equal(await r.arSet('array', 5, ['a', 'b']), 2);
    assert.equal(await r.arGet('array', 6), 'b');
    assert.equal(Number(await r.arLen('array')), 7);
  }],
  ['lmovem', async (r) => {
    await r.rPush('from', ['a', 'b', 'c']);
    assert.deepEqual(await r.lMoveM('from', 'to', 'LEFT', 'RIGHT', { COUNT: 2, ORDER: 'BULK' }), ['a', 'b']);
  }],
  ['himport', async (r) => {
    await r.hImportPrepare('fields', ['a', 'b']);
    await r.hImportSet('h', 'fields', ['1', '2']);
    assert.deepEqual({ ...(await r.hGetAll('h')) }, { a: '1', b: '2' });
    await r.hImportDiscard('fields');
  }],
];

async function connected(options) {
  const r = createClient({ socket, name: 'interop', ...options });
  r.on('error', (e) => { console.error(e); process.exit(1); });
  return r.connect();
}

for (const RESP of [2, 3]) {
  const r = await connected({ RESP });
  const known = await r.sendCommand(['COMMAND', 'LIST']);
  for (const [command, part] of parts) {
    await r.flushAll();
    if (known.includes(command)) await part(r);
    else console.log('no', command);
  }
  r.destroy();
}

// The client-side cache reflects other clients' writes.
const clientSideCache = new BasicClientSideCache();
const [cached, writer] = [await connected({ RESP: 3, clientSideCache }), await connected({ RESP: 3 })];
await writer.set('k', 'old');
assert.deepEqual([await cached.get('k'), await cached.get('k')], ['old', 'old']);
assert.equal(clientSideCache.stats().hitCount, 1);
await writer.set('k', 'new');
await ended(async () => (await cached.get('k')) === 'new');

await writer.flushAll();
const io = new Redis({ ...socket, connectionName: 'interop', maxRetriesPerRequest: 1 });
assert.equal(await io.hsetex('h', 'FNX', 'EX', 100, 'FIELDS', 2, 'a', '1', 'b', '2'), 1);
assert.deepEqual(await io.hexpire('h', 50, 'LT', 'FIELDS', 2, 'a', 'b'), [1, 1]);
assert.deepEqual(await io.hgetdel('h', 'FIELDS', 1, 'a'), ['1']);
await io.quit();
cached.destroy();
writer.destroy();
