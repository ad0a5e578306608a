// Appends numbers to a list in Sentinel mode until it is killed, and prints those that were acknowledged. The options
// match docs/guides/durability-clients.md, except for shorter timeouts.
//
// Usage: sentinel.js ioredis|node-redis NAME PASSWORD HOST:PORT...
import { setTimeout } from 'node:timers/promises';

const [library, name, password, ...addresses] = process.argv.slice(2);
const sentinels = addresses.map((address) => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }));
const logError = (error) => console.error(String(error));

// Each function connects, and returns a function that appends a number.
const libraries = {
  async ioredis() {
    const { Redis } = await import('ioredis');
    const client = new Redis({
      name, sentinels, password, sentinelPassword: password,
      failoverDetector: true, sentinelCommandTimeout: 500, disconnectTimeout: 500,
    });
    client.on('error', logError);
    return (n) => client.rpush(library, n);
  },
  async 'node-redis'() {
    const { createSentinel } = await import('redis');
    const client = createSentinel({
      name, sentinelRootNodes: sentinels,
      nodeClientOptions: { password },
      sentinelClientOptions: { password, pingInterval: 200, socket: { socketTimeout: 3000 } },
    });
    client.on('error', logError);
    client.on('client-error', ({ error }) => logError(error));
    await client.connect();
    return (n) => client.rPush(library, String(n));
  },
};

const append = await libraries[library]();
for (let n = 0; ; n++) {
  await append(n).then(() => console.log(String(n)), logError);
  await setTimeout(5);
}
