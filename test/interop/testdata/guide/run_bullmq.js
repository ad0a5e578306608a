// Usage: run_bullmq.js produce|work
import { createInterface } from 'node:readline';
import { openQueue, startWorker } from './queue.js';

if (process.argv[2] === 'work') {
  startWorker('jobs', async (job) => console.log(job.data.name));
} else {
  const queue = openQueue('jobs');
  for await (const name of createInterface({ input: process.stdin })) {
    await queue.add('print', { name });
    console.log(name);
  }
}
