// Tests BullMQ, whose queues consist of about fifty Lua scripts, against the server on the given port.
import assert from 'node:assert/strict';
import { FlowProducer, Queue, UnrecoverableError, Worker } from 'bullmq';

const connection = { host: '127.0.0.1', port: Number(process.argv[2]), maxRetriesPerRequest: null };
const queue = new Queue('jobs', { connection });
const flows = new FlowProducer({ connection });
const order = [];
const failures = new Map();

const worker = new Worker('jobs', async (job) => {
  order.push(job.name);
  if (job.name === 'retried') {
    const n = (failures.get(job.id) ?? 0) + 1;
    failures.set(job.id, n);
    if (n < 3) throw new Error(`failure ${n}`);
  }
  if (job.name === 'hopeless') throw new UnrecoverableError('no');
  if (job.name === 'parent') return Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, 0);
  await job.updateProgress(50);
  await job.log('half done');
  return job.data.n ?? 0;
}, { connection, concurrency: 4, autorun: false });

await queue.addBulk(Array.from({ length: 50 }, (_, n) => ({ name: 'plain', data: { n }, opts: { priority: 1 + (n % 5) } })));
const delayed = await queue.add('delayed', { n: 7 }, { delay: 100 });
const retried = await queue.add('retried', {}, { attempts: 3, backoff: { type: 'fixed', delay: 10 } });
const hopeless = await queue.add('hopeless', {}, { attempts: 5 });
const known = await queue.add('known', { n: 1 }, { jobId: 'one' });
assert.equal((await queue.add('known', { n: 2 }, { jobId: 'one' })).id, known.id);
const removed = await queue.add('removed', {}, { delay: 1e6 });
await removed.remove();
const flow = await flows.add({
  name: 'parent', queueName: 'jobs', children: [1, 2, 3].map((n) => ({ name: 'child', queueName: 'jobs', data: { n } })),
});

assert.equal((await queue.getJobCounts('delayed')).delayed, 1);
worker.run();
const ended = async () => {
  const counts = await queue.getJobCounts('completed', 'failed');
  return counts.completed === 50 + 1 + 1 + 1 + 4 && counts.failed === 1;
};
for (const limit = Date.now() + 60_000; !(await ended());) {
  assert.ok(Date.now() < limit, `not all jobs end: ${JSON.stringify(await queue.getJobCounts())}`);
  await new Promise((resolve) => setTimeout(resolve, 20));
}

const result = async (job) => (await queue.getJob(job.id)).returnvalue;
assert.equal(await result(flow.job), 6);
assert.equal(await result(delayed), 7);
assert.equal(await result(known), 1);
assert.equal((await queue.getJob(retried.id)).attemptsMade, 3);
assert.equal((await queue.getJob(hopeless.id)).failedReason, 'no');
assert.equal((await queue.getJobLogs(delayed.id)).count, 1);
assert.equal(order.filter((name) => name === 'plain').length, 50);
assert.equal((await queue.clean(0, 1000, 'completed')).length, 57);

await worker.close();
await queue.pause();
assert.equal(await queue.isPaused(), true);
await queue.obliterate({ force: true });
assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'delayed', 'wait'), { completed: 0, failed: 0, delayed: 0, wait: 0 });
await flows.close();
await queue.close();
