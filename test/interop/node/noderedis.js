// Tests node-redis with RESP2 and RESP3 against the server on the given port.
import assert from 'node:assert/strict';
import { createClient } from 'redis';

async function play(RESP) {
  const r = createClient({ RESP, socket: { host: '127.0.0.1', port: Number(process.argv[2]), reconnectStrategy: false }, commandOptions: { timeout: 60_000 } });
  r.on('error', (e) => { console.error(e); process.exit(1); });
  await r.connect();

  await r.flushAll();
  assert.equal(await r.set('s', 'value'), 'OK');
  assert.equal(await r.get('s'), 'value');
  assert.equal(await r.get('absent'), null);
  assert.equal(await r.set('s', 'x', { NX: true }), null);
  assert.equal(await r.set('s', 'new', { EX: 100, GET: true }), 'value');
  assert.equal(await r.incrBy('n', 5), 5);
  assert.equal(await r.mSet({ a: '1', b: 'two' }), 'OK');
  assert.deepEqual(await r.mGet(['a', 'b', 'absent']), ['1', 'two', null]);
  assert.equal(await r.setBit('bits', 9, 1), 0);
  assert.equal(await r.bitCount('bits'), 1);

  assert.equal(await r.hSet('h', { f1: 'v1', f2: '2' }), 2);
  assert.deepEqual({ ...(await r.hGetAll('h')) }, { f1: 'v1', f2: '2' });
  assert.equal(await r.hIncrBy('h', 'f2', 10), 12);
  assert.ok(await r.hExists('h', 'f1'));
  await assert.rejects(r.get('h'), /WRONGTYPE/);

  // Commands of one tick share a pipeline.
  const replies = await Promise.all(Array.from({ length: 1000 }, (_, i) => r.set(`p${i}`, `${i}`).then(() => r.incr(`p${i}`))));
  assert.deepEqual(replies, Array.from({ length: 1000 }, (_, i) => i + 1));
  const known = await r.sendCommand(['COMMAND', 'LIST']);
  if (known.includes('multi')) assert.deepEqual(await r.multi().set('tx', '1').incr('tx').exec(), ['OK', 2]);

  await r.set('e', 'v', { PX: 1 });
  while (await r.exists('e'));
  assert.equal(await r.ttl('e'), -2);

  await r.flushAll();
  const wanted = Array.from({ length: 500 }, (_, i) => `scan:${String(i).padStart(3, '0')}`);
  await Promise.all(wanted.map((k) => r.set(k, '1')));
  const seen = new Set();
  for await (const keys of r.scanIterator({ MATCH: 'scan:*', COUNT: 17 })) keys.forEach((k) => seen.add(k));
  assert.deepEqual([...seen].sort(), wanted);

  assert.match(await r.info('server'), /redis_version:\d+\.\d+\.\d+/);
  assert.equal((await r.configGet('maxmemory')).maxmemory, '0');
  await r.quit();
}

await play(2);
await play(3);
