// Tests redis-om objects, stored as hashes and as JSON, against the server on the given port.
import assert from 'node:assert/strict';
import { createClient } from 'redis';
import { EntityId, Repository, Schema } from 'redis-om';

const redis = createClient({ socket: { host: '127.0.0.1', port: Number(process.argv[2]), reconnectStrategy: false } });
await redis.connect();

for (const dataStructure of ['HASH', 'JSON']) {
  const name = `person-${dataStructure}`;
  const people = new Repository(new Schema(name, {
    name: { type: 'string' }, about: { type: 'text' }, age: { type: 'number', sortable: true }, here: { type: 'boolean' },
    born: { type: 'date' }, home: { type: 'point' }, skills: { type: 'string[]' },
  }, { dataStructure }), redis);
  // redis-om first drops an index that may not exist. It recognizes only Redis Stack's error for that, not Redis 8's.
  await redis.ft.create(`${name}:index`, { any: 'TEXT' });
  await people.createIndex();

  const ada = { name: 'Ada', about: 'writes programs, walks far', age: 36, here: true, born: new Date('1815-12-10'),
    home: { longitude: -0.1276, latitude: 51.5072 }, skills: ['maths', 'french'] };
  const bob = { name: 'Bob', about: 'cooks for friends', age: 50, here: false, born: new Date('1970-01-01'),
    home: { longitude: 13.405, latitude: 52.52 }, skills: ['soup'] };
  const saved = await people.save(ada), id = saved[EntityId];
  await people.save(bob);
  assert.deepEqual(await people.fetch(id), saved);

  const names = async (search) => (await search.return.all()).map((p) => p.name);
  assert.deepEqual(await names(people.search().where('name').eq('Ada').and('here').is.true()), ['Ada']);
  assert.deepEqual(await names(people.search().where('about').matches('programs')), ['Ada']);
  assert.deepEqual(await names(people.search().where('skills').containsOneOf('soup', 'bread')), ['Bob']);
  assert.deepEqual(await names(people.search().where('born').before(new Date('1900-01-01'))), ['Ada']);
  const near = people.search().where('home').inRadius((c) => c.longitude(13).latitude(52).radius(100).kilometers);
  assert.deepEqual(await names(near), ['Bob']);
  assert.deepEqual(await names(people.search().where('age').gt(20).sortDescending('age')), ['Bob', 'Ada']);
  assert.equal(await people.search().where('age').between(30, 40).or('age').eq(50).return.count(), 2);

  await people.remove(id);
  assert.deepEqual(await names(people.search()), ['Bob']);
  await people.dropIndex();
}
await redis.quit();
