// Appends numbers to a list in cluster mode until it is killed, and prints those that were acknowledged. The options
// match docs/guides/durability-clients.md, except for shorter timeouts.
//
// Usage: cluster.js ioredis|node-redis PASSWORD HOST:PORT...
import { setTimeout } from 'node:timers/promises';

const [library, password, ...addresses] = process.argv.slice(2);
const nodes = addresses.map((address) => address.split(':')).map(([host, port]) => ({ host, port: Number(port) }));
const logError = (error) => console.error(String(error));

// Each function connects, and returns a function that appends a number.
const libraries = {
  async ioredis() {
    const { Cluster } = await import('ioredis');
    const client = new Cluster(nodes, { slotsRefreshInterval: 1000, redisOptions: { password, commandTimeout: 1000 } });
    client.on('error', logError);
    return (n) => client.rpush(library, n);
  },
  async 'node-redis'() {
    const { createCluster } = await import('redis');
    const client = createCluster({
      rootNodes: nodes.map((socket) => ({ socket })),
      topologyRefreshOnReconnectionAttemptStrategy: 100,
      defaults: {
        password, pingInterval: 200,
        socket: { socketTimeout: 3000, reconnectStrategy: () => 100 },
      },
    });
    client.on('error', logError);
    await client.connect();
    return (n) => client.rPush(library, String(n));
  },
};

const append = await libraries[library]();
for (let n = 0; ; n++) {
  await append(n).then(() => console.log(String(n)), logError);
  await setTimeout(5);
}
