// Tests LangChain's vector store against the server on the given port.
import assert from 'node:assert/strict';
import { FluentRedisVectorStore, Num, RedisVectorStore, Tag, Text } from '@langchain/redis';
import { createClient } from 'redis';
import { Topics } from './embeddings.js';

const redisClient = createClient({ socket: { host: '127.0.0.1', port: Number(process.argv[2]), reconnectStrategy: false } });
await redisClient.connect();
const contents = (documents) => documents.map((d) => d.pageContent);
const products = [
  { pageContent: 'Shoes for a trail runner', metadata: { kind: 'shoes', price: 89, maker: 'Far and Away' } },
  { pageContent: 'A jacket for rain and wet weather', metadata: { kind: 'clothes', price: 75, maker: 'Dry Days' } },
  { pageContent: 'Shoes that stay dry in rain', metadata: { kind: 'shoes', price: 120, maker: 'Dry Days' } },
  { pageContent: 'A lamp for a dark night', metadata: { kind: 'head-gear', price: 30, maker: 'Bright' } },
];

const customSchema = [{ name: 'kind', type: 'tag' }, { name: 'price', type: 'numeric' }, { name: 'maker', type: 'text' }];
const store = new FluentRedisVectorStore(new Topics(), { redisClient, indexName: 'products', keyPrefix: 'product:', customSchema });
await store.addDocuments(products, { keys: ['product:1', 'product:2', 'product:3', 'product:4'] });

const [[nearest, distance], [second]] = await store.similaritySearchWithScore('an umbrella for the rain', 2);
assert.deepEqual(contents([nearest, second]), ['A jacket for rain and wet weather', 'Shoes that stay dry in rain']);
assert.ok(distance > 0 && distance < 0.01, `a distance of ${distance}`);
for (const [filter, wanted] of [
  [Tag('kind').eq('shoes'), [3, 1]],
  [Tag('kind').eq('head-gear'), [4]],
  [Tag('kind').ne('shoes').and(Num('price').lt(80)), [2, 4]],
  [Num('price').between(80, 100).or(Text('maker').match('bright')), [1, 4]],
]) {
  const found = await store.similaritySearch('rain', 10, filter);
  assert.deepEqual(contents(found).sort(), wanted.map((n) => products[n - 1].pageContent).sort(), `${filter}`);
}

await store.delete({ ids: ['2'] });
assert.deepEqual(contents(await store.similaritySearch('an umbrella for the rain', 1)), ['Shoes that stay dry in rain']);

// Open an existing index, as a second process would.
const again = new RedisVectorStore(new Topics(), { redisClient, indexName: 'products', keyPrefix: 'product:' });
assert.equal((await again.similaritySearch('night', 10)).length, 3);
await again.delete({ deleteAll: true });
assert.deepEqual(await redisClient.ft._list(), []);
await redisClient.quit();
