// Runs rounds of mixed commands in cluster mode with default options until it is killed. It prints a line for each
// round: "ok", or else the error. See resharding_test.go, which has the same round for go-redis.
//
// Usage: resharding.js ioredis|node-redis PASSWORD HOST:PORT
import { deepEqual } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { setTimeout } from 'node:timers/promises';

const [library, password, address] = process.argv.slice(2);
const [host, port] = address.split(':');
const tags = 50;
const script = "return redis.call('INCR', KEYS[1])";
const report = (error) => console.log(String(error).replaceAll('\n', ' '));
const inbox = new EventEmitter();

// Each function subscribes, and returns the operations for which the libraries have different calls.
const libraries = {
  async ioredis() {
    const { Cluster } = await import('ioredis');
    const connect = () => new Cluster([{ host, port }], { redisOptions: { password } }).on('error', report);
    const [client, waiter, subscriber] = [connect(), connect(), connect()];
    await subscriber.on('message', (_, message) => inbox.emit('message', message)).subscribe(library);
    client.defineCommand('increment', { numberOfKeys: 1, lua: script });
    const values = (results) => results.map(([error, value]) => error ?? value);
    return {
      pipeline: (key) => client.pipeline().incr(key).incr(key).exec().then(values),
      transaction: (key) => client.multi().incr(key).incr(key).exec().then(values),
      runScript: (key) => client.increment(key),
      pop: async (key) => (await waiter.blpop(key, 0))[1],
      call: (name, ...args) => client[name.toLowerCase()](...args),
    };
  },
  async 'node-redis'() {
    const { createCluster } = await import('redis');
    const options = { rootNodes: [{ url: 'redis://' + address }], defaults: { password } };
    const connect = () => createCluster(options).on('error', report).connect();
    const [client, waiter] = [await connect(), await connect()];
    await client.subscribe(library, (message) => inbox.emit('message', message));
    return {
      // The library pipelines the commands of one tick. Its execAsPipeline follows no redirection, with any server.
      pipeline: (key) => Promise.all([client.incr(key), client.incr(key)]),
      transaction: (key) => client.multi().incr(key).incr(key).exec(),
      runScript: (key) => client.eval(script, { keys: [key] }),
      pop: async (key) => (await waiter.blPop(key, 0)).element,
      call: (name, ...args) => client[name](...args),
    };
  },
};

const { call, pipeline, transaction, runScript, pop } = await libraries[library]();

async function round(n) {
  const [tag, visits, text] = [`{${library}${n % tags}}`, Math.floor(n / tags), String(n)];
  const popped = pop(tag + 'list').catch((error) => error);
  deepEqual(await call('APPEND', tag + 'string', 'x'), visits + 1);
  deepEqual(await call('GET', tag + 'string'), 'x'.repeat(visits + 1));
  deepEqual(await call('HINCRBY', tag + 'hash', 'field', 1), visits + 1);
  deepEqual(await pipeline(tag + 'pipeline'), [2 * visits + 1, 2 * visits + 2]);
  deepEqual(await transaction(tag + 'multi'), [2 * visits + 1, 2 * visits + 2]);
  deepEqual(await runScript(tag + 'script'), visits + 1);
  const received = once(inbox, 'message');
  await call('PUBLISH', library, text);
  deepEqual(await received, [text]);
  await call('RPUSH', tag + 'list', text);
  deepEqual(await popped, text);
}

for (let n = 0; ; n++) {
  await round(n).then(() => console.log('ok'), report);
  await setTimeout(5);
}
