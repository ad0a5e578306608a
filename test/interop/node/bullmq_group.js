// Submits or runs BullMQ jobs on the server at REDIS_URL until it is killed. It prints the number of each job whose
// submission was acknowledged, or that it has run.
//
// Usage: bullmq_group.js produce|work
import { setTimeout } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const connection = { url: process.env.REDIS_URL };
const logError = (error) => console.error(String(error));

if (process.argv[2] === 'work') {
  // If the reply that hands out a job is lost, the job runs once BullMQ considers it stalled.
  const options = { connection, concurrency: 4, lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100 };
  new Worker('jobs', async (job) => console.log(job.data.n), options).on('error', logError);
} else {
  const queue = new Queue('jobs', { connection }).on('error', logError);
  for (let i = 0; ; i++) {
    const n = String(i);
    await queue.add('job', { n }, { removeOnComplete: true }).then(() => console.log(n), logError);
    await setTimeout(10);
  }
}
